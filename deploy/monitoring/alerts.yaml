# Prometheus alert rules for Tandem. Give each cluster its own job, with "tandem" in its name. See docs/operate/alerts.md.
# `deploy/site generate` writes that page from these rules and their #| comments.
groups:
  - name: tandem
    rules:
      # A ready node follows a primary, even if Prometheus can't scrape that one.
      - alert: TandemNoPrimary
        expr: |
          max by (job) (tandem_primary) == 0
          unless (max by (job) (tandem_ready) == 1 and min by (job) (up) == 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no reachable primary"
          description: Writes are failing. Start the stopped nodes, or repair the network.
          runbook_url: docs/operate/alerts.md#tandemnoprimary
        #| [`tandem doctor`](recovery.md#ask-the-doctor) prints the next step.

      - alert: TandemScrapeFailing
        expr: max by (job) (up{job=~".*tandem.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape any node of {{ $labels.job }}"
          description: >-
            The nodes reject the scrape's token, Prometheus rejects their certificates, or all of them are down. See the
            error under Status > Targets, and run `tandem status`.
          runbook_url: docs/operate/alerts.md#tandemscrapefailing
        #| For 401 or 403, give Prometheus a new token with the scope `status`.
        #| For a certificate error, give it the current CA file.

      - alert: TandemNodeDown
        expr: up{job=~".*tandem.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus cannot scrape {{ $labels.instance }}"
          description: Start the node. If it is running, check Prometheus's CA file and token.
          runbook_url: docs/operate/alerts.md#tandemnodedown
        #| If it is lost, [ask the doctor](recovery.md#ask-the-doctor).

      - alert: TandemNodeNotReady
        expr: tandem_ready == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: See the failing check at http://{{ $labels.instance }}/readyz?verbose.
          runbook_url: docs/operate/alerts.md#tandemnodenotready

      - alert: TandemCriticalProblem
        expr: tandem_problem{name=~"degraded|disk-full|history-differs|promoted-apart"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.name }}"
          description: >-
            See the problem in `tandem status`, and its remedy at http://{{ $labels.instance }}/problems/{{ $labels.name }}.
          runbook_url: docs/operate/alerts.md#tandemcriticalproblem
        #| Messages are rejected or at risk.

      - alert: TandemProblem
        expr: |
          tandem_problem{
            name!~"degraded|disk-full|history-differs|promoted-apart",
            name!~"cleaning-paused|disk-slow|disk-stalled|erasure-overdue|state-filling|unhandled-removed",
            name!="connections-full"
          } == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.name }}"
          description: >-
            See the problem in `tandem status`, and its remedy at http://{{ $labels.instance }}/problems/{{ $labels.name }}.
          runbook_url: docs/operate/alerts.md#tandemproblem

      - alert: TandemFrequentElections
        expr: max by (job) (tandem_term) - max by (job) (tandem_term offset 15m) > 7
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps electing a new primary"
          description: Check for restarts, CPU throttling and packet loss, or raise --election-timeout.
          runbook_url: docs/operate/alerts.md#tandemfrequentelections

      - alert: TandemSlowTurn
        expr: increase(tandem_slow_turns_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} stalled for at least half of the election timeout"
          description: Find "a slow turn" and its cause in the node's log, or raise --election-timeout.
          runbook_url: docs/operate/alerts.md#tandemslowturn
        #|
        #| A node sends no heartbeat during one iteration (*turn*) of its event loop, so a slow one can cost the primary
        #| its role.
        #|
        #| | `cause` | Look for |
        #| |---|---|
        #| | `writes`, `applying`, `replication` | Very large batches, or a slow disk on a node that is catching up |
        #| | `consumers` | Many queues or timers that become due together |
        #| | `reads`, `responses` | Thousands of requests at the same moment |
        #| | `maintenance`, `administration` | A change of retention or membership at that time |
        #| | A different one each time | CPU throttling, swapping or a paused virtual machine |
        #|
        #| If you can't remove the cause, set the timeout to three times the peak of `tandem_longest_turn_seconds`.

      - alert: TandemReplicationLag
        expr: max by (job, member) (tandem_member_lag_entries) > 10000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.member }} is {{ $value | humanize }} entries behind"
          description: Check the member's disk and network, or remove it if it will not return.
          runbook_url: docs/operate/alerts.md#tandemreplicationlag
        #| See [Remove a node](membership.md#remove-a-node).

      - alert: TandemCopyBehind
        expr: max by (job, member) (tandem_member_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The copy on {{ $labels.member }} is more than a minute behind"
          description: Check the member's link and disk. If it is your last copy in a disaster, you lose what it lacks.
          runbook_url: docs/operate/alerts.md#tandemcopybehind
        #| See [Keep a copy off site](backup.md#keep-a-copy-off-site).

      - alert: TandemDiskStalled
        expr: tandem_problem{name="disk-stalled"} == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is not responding"
          description: Check the volume and the kernel log. If the disk is lost, replace the node.
          runbook_url: docs/operate/alerts.md#tandemdiskstalled
        #|
        #| When the disk responds again, the node catches up without a restart.
        #|
        #| - If `tandem status` shows another primary and `COMMITTED` grows, clients are being served, but the cluster
        #|   may not survive another failure. A single node, or a pair without a witness, accepts no writes.
        #| - If the disk is lost, kill the node, and [ask the doctor](recovery.md#ask-the-doctor).

      - alert: TandemSlowDisk
        expr: max_over_time(tandem_problem{name="disk-slow"}[2m]) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow"
          description: Move other workloads off the disk, or use a faster one.
          runbook_url: docs/operate/alerts.md#tandemslowdisk
        #| To find rare pauses, look at `tandem_sync_duration_seconds`.
        #| See [Disk failures](../reference/failures.md#disk-failures).

      - alert: TandemDiskWillFill
        expr: predict_linear(tandem_storage_free_bytes[6h], 24 * 3600) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within a day"
          description: Add space, or limit the log with `tandem retention set`.
          runbook_url: docs/operate/alerts.md#tandemdiskwillfill
        #| [Find what uses the space](../use/troubleshooting.md#the-disk-fills-up).

      # The range remembers a node that is gone, and abs() keeps a clock that was ahead from hiding the alert. The last
      # two lines spare a cluster that is new or no longer scraped.
      - alert: TandemBackupOld
        expr: |
          min by (job) (abs(time() - max_over_time(tandem_last_backup_timestamp_seconds[2d]))) > 26 * 3600
          and on (job) count_over_time(tandem_last_backup_timestamp_seconds[1d] offset 26h)
          and on (job) tandem_last_backup_timestamp_seconds
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ if lt $value 1e9 }}The last complete backup file of {{ $labels.job }} is {{ $value | humanizeDuration }}
            old{{ else }}{{ $labels.job }} has no complete backup file{{ end }}
          description: Run `tandem backup`, and check the job that should run it.
          runbook_url: docs/operate/alerts.md#tandembackupold
        #| The rule expects a [complete backup file](backup.md#monitor-backups) every 26 hours, starting when the cluster
        #| is created. Adjust it to your schedule, or remove it if the cluster needs no backup files.

      - alert: TandemCleaningPaused
        expr: max by (job) (tandem_problem{name="cleaning-paused"}) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Compaction of {{ $labels.job }} is paused"
          description: The log grows meanwhile. Remove the obstacle that `tandem status` names.
          runbook_url: docs/operate/alerts.md#tandemcleaningpaused
        #| See [Size the disks](retention.md#size-the-disks).

      # Compaction starts at the latest at 1.5 times the live bytes, plus a segment.
      - alert: TandemCompactionBehind
        expr: max by (job) (tandem_storage_bytes - 3 * tandem_storage_live_bytes) > 1024 * 1024 * 1024
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The log of {{ $labels.job }} is more than three times as large as its live data"
          description: Look for cleaning-paused in `tandem status`. Otherwise use faster disks, or write less.
          runbook_url: docs/operate/alerts.md#tandemcompactionbehind
        #| If you have raised `--segment-size` above 256 MiB, replace the rule's 1 GiB with the size of four segments.

      - alert: TandemQuotaRefusing
        expr: sum by (job) (rate(tandem_quota_refusals_total[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A quota of {{ $labels.job }} refuses senders"
          description: Find the recipient, the cause and the remedy in `tandem status`.
          runbook_url: docs/operate/alerts.md#tandemquotarefusing
        #| The limit is a [queue's size](retention.md#a-queues-size), a [quota](retention.md#quotas) or a [share](retention.md#unhandled-messages).

      - alert: TandemSubjectRefused
        expr: max by (job) (tandem_notice{name="subject-refused"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A limit of {{ $labels.job }} refuses a subject"
          description: Find the subject in `tandem status`. Raise its limit, or slow it down or revoke it.
          runbook_url: docs/operate/alerts.md#tandemsubjectrefused
        #| See [Rates](../reference/limits.md#rates).

      - alert: TandemErasureOverdue
        expr: tandem_problem{name="erasure-overdue"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} still has content that should be erased"
          description: Look for cleaning-paused in `tandem status`, or raise --erase-within.
          runbook_url: docs/operate/alerts.md#tandemerasureoverdue
        #| A running `tandem backup` also delays [erasure](retention.md#erasure), so let it finish.

      # SQS requests have the path "/". A 507 comes from a quota, or from a problem that has its own alert.
      - alert: TandemRequestErrors
        expr: |
          sum by (job) (rate(tandem_http_requests_total{path=~"/|/(messages|consumers).*", status=~"5..", status!="507"}[5m]))
          / sum by (job) (rate(tandem_http_requests_total{path=~"/|/(messages|consumers).*"}[5m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.job }} fail"
          description: Run `tandem status`, and look up the error type that clients receive.
          runbook_url: docs/operate/alerts.md#tandemrequesterrors
        #| See [Availability errors](../reference/errors.md#availability-errors).

      - alert: TandemMemoryBudgetExhausted
        expr: tandem_memory_waiting_requests > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Requests are waiting for memory on {{ $labels.instance }}"
          description: Raise --max-memory, or send smaller batches.
          runbook_url: docs/operate/alerts.md#tandemmemorybudgetexhausted
        #| See [Memory](deployment.md#memory).

      # Unlike tandem_problem, this counter also exists on gateways.
      - alert: TandemConnectionsFull
        expr: increase(tandem_http_refusals_total{reason="too_many_connections"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses new connections"
          description: Raise --connections-max and the limit on open files, or find the client that leaks connections.
          runbook_url: docs/operate/alerts.md#tandemconnectionsfull

      - alert: TandemFileDescriptorsLow
        expr: process_open_fds / process_max_fds > 0.8 and tandem_ready
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: Raise the limit on open files, or find the client that leaks connections.
          runbook_url: docs/operate/alerts.md#tandemfiledescriptorslow
        #| The limit is `ulimit -n`, or `LimitNOFILE` under systemd.

      # A node that is not ready may lag, and would report messages that are already handled.
      - alert: TandemQueueStalled
        expr: |
          max by (job, consumer) (
            (tandem_consumer_backlog_age_seconds unless tandem_consumer_paused == 1)
            and on (job, instance) tandem_ready == 1
          ) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The oldest message of {{ $labels.consumer }} has waited for {{ $value | humanizeDuration }}"
          description: Start or add workers. `tandem queue list` shows the backlog.
          runbook_url: docs/operate/alerts.md#tandemqueuestalled
        #| [Find out what the job waits for](../use/troubleshooting.md#the-job-has-not-started).

      - alert: TandemJobHung
        expr: |
          max by (job, consumer) (
            tandem_consumer_oldest_running_seconds and on (job, instance) tandem_ready == 1
          ) > 1800
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A job of {{ $labels.consumer }} has been running for {{ $value | humanizeDuration }}"
          description: Find it with `tandem queue running`. Cancel it, or give the queue a timeout.
          runbook_url: docs/operate/alerts.md#tandemjobhung
        #| If a queue's [jobs](../use/jobs.md) are meant to take more than 30 minutes, exclude it from the rule.

      # Anyone can send a wrong signature, so rejections alone are no reason to alert.
      - alert: TandemHookRejecting
        expr: |
          sum by (job, hook) (increase(tandem_hook_requests_total{result="rejected"}[1h])) > 2
          unless sum by (job, hook) (increase(tandem_hook_requests_total{result!="rejected"}[1h])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The hook {{ $labels.hook }} rejects all requests"
          description: Look up the last cause in the console. Check that the provider has the hook's secret.
          runbook_url: docs/operate/alerts.md#tandemhookrejecting
        #| `tandem hook list` shows the cause too. Afterwards, ask the provider to redeliver.

      - alert: TandemQueueFailing
        expr: |
          sum by (job, consumer) (rate(tandem_consumer_attempts_total{result="failure"}[15m]))
          / sum by (job, consumer) (rate(tandem_consumer_attempts_total[15m])) > 0.5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts of {{ $labels.consumer }} fail"
          description: Open the queue in the console to see why. Pause it until you have fixed the cause.
          runbook_url: docs/operate/alerts.md#tandemqueuefailing

      - alert: TandemUnhandledMessagesRemoved
        expr: sum by (job) (increase(tandem_unhandled_messages_removed_total[1h])) > 0
        labels: { severity: critical }
        annotations:
          summary: "Retention in {{ $labels.job }} has removed unhandled messages"
          description: Find the queues in `tandem status`. Add workers or disk space, set keep, or raise the limit.
          runbook_url: docs/operate/alerts.md#tandemunhandledmessagesremoved
        #| Send the lost jobs again. To refuse new messages in future instead of removing
        #| [unhandled ones](retention.md#unhandled-messages), change `--when-full` from `drop` to `refuse`.

      # These three avoid increase(), which would mistake a node that replays its log for a reset of the counter.
      - alert: TandemQueueDropping
        expr: |
          max by (job, consumer) (tandem_consumer_unacknowledged_total{reason="dropped"})
          - min_over_time(max by (job, consumer) (tandem_consumer_unacknowledged_total{reason="dropped"})[1h:1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "Queue {{ $labels.consumer }} has lost {{ $value }} unhandled messages"
          description: Add workers or disk space, set keep, or raise the limit. Send the lost messages again.
          runbook_url: docs/operate/alerts.md#tandemqueuedropping
        #| You can route this alert to the queue's owner.

      - alert: TandemDeadLettersExpired
        expr: |
          max by (job, consumer) (tandem_consumer_unacknowledged_total{reason="expired-dead"})
          - min_over_time(max by (job, consumer) (tandem_consumer_unacknowledged_total{reason="expired-dead"})[1h:1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} dead letters of {{ $labels.consumer }} have expired"
          description: Send those jobs again. Redrive sooner, or send jobs with a later expiry.
          runbook_url: docs/operate/alerts.md#tandemdeadlettersexpired

      - alert: TandemMovedDeadLettersLost
        expr: |
          max by (job, consumer) (tandem_consumer_moved_lost_total)
          - min_over_time(max by (job, consumer) (tandem_consumer_moved_lost_total)[1h:1m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} moved dead letters of {{ $labels.consumer }} are lost"
          description: Send those jobs again. Create a queue for the recipient in deadTo, or redrive sooner.
          runbook_url: docs/operate/alerts.md#tandemmoveddeadletterslost

      - alert: TandemDeadLetters
        expr: max by (job, consumer) (tandem_consumer_messages{state="dead"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Queue {{ $labels.consumer }} has {{ $value }} dead letters"
          description: List them with `tandem queue dead`, fix the cause, and run `tandem queue redrive`.
          runbook_url: docs/operate/alerts.md#tandemdeadletters
        #| On a gateway, [handle the messages of `NAME.dead`](../reference/gateway-behavior.md#dead-letters).

      - alert: TandemPushFailing
        expr: |
          sum by (job) (rate(tandem_push_attempts_total{result="failure"}[15m]))
          / sum by (job) (rate(tandem_push_attempts_total[15m])) > 0.5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the pushes from {{ $labels.job }} fail"
          description: Find the queue with waiting messages in `tandem queue list`, and repair its endpoint.
          runbook_url: docs/operate/alerts.md#tandempushfailing
        #| `GET /consumers/NAME/open` shows the reasons. Check that every node has the same `--push-to`.

      - alert: TandemConsumerStateFilling
        expr: max by (job) (tandem_consumer_state_bytes) >= 60 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The consumer state of {{ $labels.job }} uses {{ $value | humanize1024 }}B of 80 MiB"
          description: Remove unused queues, discard dead letters, or cancel scheduled messages.
          runbook_url: docs/operate/alerts.md#tandemconsumerstatefilling
        #| `tandem status` names the largest part of the [state](../reference/limits.md#consumer-state).

      # The remaining rules are for gateways.
      - alert: TandemPartitionUnavailable
        expr: max by (job, stream) (tandem_partition_available) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The partition {{ $labels.stream }} is unavailable"
          description: Find the cause in `tandem status`. Start or replace its NATS servers.
          runbook_url: docs/operate/alerts.md#tandempartitionunavailable
        #| See [Replace a server](gateway.md#replace-a-server).

      - alert: TandemPartitionFull
        expr: max by (job, stream) (tandem_partition_full) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The partition {{ $labels.stream }} refuses senders"
          description: Cancel any job that tandem status names, add workers, or add space to NATS.
          runbook_url: docs/operate/alerts.md#tandempartitionfull
        #| See [When NATS is full](gateway.md#when-nats-is-full).

      - alert: TandemPartitionFilling
        expr: max by (job, stream) (tandem_partition_filling) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The partition {{ $labels.stream }} removes handled jobs early"
          description: Add space to NATS, or shorten removeHandled.
          runbook_url: docs/operate/alerts.md#tandempartitionfilling
        #| See [Space](../reference/gateway-behavior.md#space).

      - alert: TandemPartitionDeletesJobs
        expr: max by (job, stream) (tandem_partition_deletes_jobs) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The partition {{ $labels.stream }} has limits that delete unhandled jobs"
          description: Remove max_age, max_bytes and max_msgs from the stream.
          runbook_url: docs/operate/alerts.md#tandempartitiondeletesjobs
        #| See [Limit the streams](../reference/gateway-behavior.md#limit-the-streams).
