# Each alert must stay silent until its delay has passed, and then fire only for the unhealthy series.
rule_files: [../../../deploy/monitoring/alerts.yaml]
tests:
  - name: TandemNoPrimary
    interval: 1m
    input_series:
      - { series: 'tandem_primary{job="tandem",instance="a"}', values: 1 0x9 }
      - { series: 'tandem_primary{job="healthy",instance="a"}', values: 0x9 }
      - { series: 'tandem_primary{job="healthy",instance="b"}', values: 1x9 }
      - { series: 'up{job="tandem-down",instance="a"}', values: 1 0x9 }
      - { series: 'up{job="unscraped",instance="a"}', values: 0x9 }
      - { series: 'tandem_primary{job="unscraped",instance="b"}', values: 0x9 }
      - { series: 'tandem_ready{job="unscraped",instance="b"}', values: 1x9 }
      - { series: 'up{job="tandem",instance="b"}', values: 1 0x9 }
      - { series: 'tandem_ready{job="tandem",instance="a"}', values: 1 0x9 }
    alert_rule_test: [{ alertname: TandemNoPrimary, eval_time: 1m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemNoPrimary",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",severity="critical"}', value: 1 }

  - name: TandemScrapeFailing
    interval: 1m
    input_series:
      - { series: 'up{job="tandem",instance="a"}', values: 1 0x9 }
      - { series: 'up{job="tandem",instance="b"}', values: 1 0x9 }
      - { series: 'up{job="tandem-partly",instance="a"}', values: 0x9 }
      - { series: 'up{job="tandem-partly",instance="b"}', values: 1x9 }
      - { series: 'up{job="other",instance="a"}', values: 0x9 }
    alert_rule_test: [{ alertname: TandemScrapeFailing, eval_time: 1m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemScrapeFailing",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",severity="critical"}', value: 1 }

  # The test's clock starts in 1970, so the value 3600 is a backup after one hour.
  - name: TandemBackupOld
    interval: 5m
    input_series:
      - { series: 'tandem_last_backup_timestamp_seconds{job="old",instance="a"}', values: 0x11 3600x330 }
      - { series: 'tandem_last_backup_timestamp_seconds{job="never",instance="a"}', values: 0x340 }
      - { series: 'tandem_last_backup_timestamp_seconds{job="new",instance="a"}', values: _x100 0x240 }
      - { series: 'tandem_last_backup_timestamp_seconds{job="retired",instance="a"}', values: 0x100 }
      - { series: 'tandem_last_backup_timestamp_seconds{job="replaced",instance="a"}', values: 0x340 }
      - { series: 'tandem_last_backup_timestamp_seconds{job="replaced",instance="b"}', values: 0x119 36000x10 }
      - { series: 'tandem_last_backup_timestamp_seconds{job="ahead",instance="a"}', values: 2000000000x340 }
    alert_rule_test: [{ alertname: TandemBackupOld, eval_time: 26h, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemBackupOld",alertstate="firing"})
        eval_time: 27h15m
        exp_samples:
          - { labels: '{job="ahead",severity="warning"}', value: 1 }
          - { labels: '{job="never",severity="warning"}', value: 1 }
          - { labels: '{job="old",severity="warning"}', value: 1 }

  - name: TandemNodeDown
    interval: 1m
    input_series:
      - { series: 'up{job="tandem",instance="a"}', values: 0x9 }
      - { series: 'up{job="tandem",instance="b"}', values: 0 1x9 }
      - { series: 'up{job="other",instance="a"}', values: 0x9 }
    alert_rule_test: [{ alertname: TandemNodeDown, eval_time: 1m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemNodeDown",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemNodeNotReady
    interval: 1m
    input_series:
      - { series: 'tandem_ready{job="tandem",instance="a"}', values: 0x20 }
      - { series: 'tandem_ready{job="tandem",instance="b"}', values: 0x8 1x9 }
    alert_rule_test: [{ alertname: TandemNodeNotReady, eval_time: 9m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemNodeNotReady",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemCriticalProblem
    interval: 1m
    input_series:
      - { series: 'tandem_problem{job="tandem",instance="a",name="disk-full"}', values: 1x9 }
      - { series: 'tandem_problem{job="tandem",instance="a",name="degraded"}', values: 0x9 }
      - { series: 'tandem_problem{job="tandem",instance="a",name="clock-off"}', values: 1x9 }
    alert_rule_test: [{ alertname: TandemCriticalProblem, eval_time: 1m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemCriticalProblem",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",instance="a",name="disk-full",severity="critical"}', value: 1 }

  - name: TandemProblem
    interval: 1m
    input_series:
      - { series: 'tandem_problem{job="tandem",instance="a",name="disk-full"}', values: 1x20 }
      - { series: 'tandem_problem{job="tandem",instance="a",name="joining"}', values: 0x20 }
      - { series: 'tandem_problem{job="tandem",instance="a",name="clock-off"}', values: 1x20 }
      - { series: 'tandem_problem{job="tandem",instance="a",name="cleaning-paused"}', values: 1x20 }
    alert_rule_test: [{ alertname: TandemProblem, eval_time: 9m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemProblem",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{job="tandem",instance="a",name="clock-off",severity="warning"}', value: 1 }

  - name: TandemFrequentElections
    interval: 1m
    input_series:
      - { series: 'tandem_term{job="tandem",instance="a"}', values: 1+1x30 }
      - { series: 'tandem_term{job="upgraded",instance="a"}', values: 1x12 4x20 }
    alert_rule_test: [{ alertname: TandemFrequentElections, eval_time: 19m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemFrequentElections",alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: TandemSlowTurn
    interval: 1m
    input_series:
      - { series: 'tandem_slow_turns_total{job="tandem",instance="a"}', values: 0x4 1x20 }
      - { series: 'tandem_slow_turns_total{job="tandem",instance="b"}', values: 3x25 }
    alert_rule_test:
      - { alertname: TandemSlowTurn, eval_time: 4m, exp_alerts: [] }
      - { alertname: TandemSlowTurn, eval_time: 21m, exp_alerts: [] }
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemSlowTurn",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemDiskStalled
    interval: 1m
    input_series:
      - { series: 'tandem_problem{job="tandem",instance="a",name="disk-stalled"}', values: 0 1 }
      - { series: 'tandem_problem{job="tandem",instance="b",name="disk-slow"}', values: 1 1 }
    alert_rule_test: [{ alertname: TandemDiskStalled, eval_time: 0m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemDiskStalled",alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - { labels: '{job="tandem",instance="a",name="disk-stalled",severity="critical"}', value: 1 }

  - name: TandemReplicationLag
    interval: 1m
    input_series:
      - { series: 'tandem_member_lag_entries{job="tandem",instance="a",member="b"}', values: 20000x20 }
      - { series: 'tandem_member_lag_entries{job="tandem",instance="a",member="c"}', values: 9000x20 }
    alert_rule_test: [{ alertname: TandemReplicationLag, eval_time: 9m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemReplicationLag",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{job="tandem",member="b",severity="warning"}', value: 1 }

  - name: TandemCopyBehind
    interval: 1m
    input_series:
      - { series: 'tandem_member_lag_seconds{job="tandem",instance="a",member="b"}', values: 0.04x10 }
      - { series: 'tandem_member_lag_seconds{job="tandem",instance="a",member="offsite"}', values: 61+60x10 }
    alert_rule_test: [{ alertname: TandemCopyBehind, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemCopyBehind",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",member="offsite",severity="warning"}', value: 1 }

  - name: TandemSlowDisk
    interval: 1m
    input_series:
      - { series: 'tandem_problem{job="tandem",instance="a",name="disk-slow"}', values: 1x4 0 1x14 }
      - { series: 'tandem_problem{job="tandem",instance="b",name="disk-slow"}', values: 0x20 }
      - { series: 'tandem_problem{job="tandem",instance="c",name="disk-slow"}', values: 1x20 }
    alert_rule_test: [{ alertname: TandemSlowDisk, eval_time: 9m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate, name) (ALERTS{alertname="TandemSlowDisk",alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }
          - { labels: '{job="tandem",instance="c",severity="warning"}', value: 1 }

  - name: TandemDiskWillFill
    interval: 1m
    input_series:
      - { series: 'tandem_storage_free_bytes{job="tandem",instance="a"}', values: 1000-1x70 }
      - { series: 'tandem_storage_free_bytes{job="tandem",instance="b"}', values: 2000-1x70 }
    alert_rule_test: [{ alertname: TandemDiskWillFill, eval_time: 60m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemDiskWillFill",alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemCleaningPaused
    interval: 1m
    input_series:
      - { series: 'tandem_problem{job="tandem",instance="a",name="cleaning-paused"}', values: 1x40 }
      - { series: 'tandem_problem{job="backing-up",instance="a",name="cleaning-paused"}', values: 1x20 0x20 }
    alert_rule_test: [{ alertname: TandemCleaningPaused, eval_time: 29m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemCleaningPaused",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: TandemErasureOverdue
    interval: 1m
    input_series:
      - { series: 'tandem_problem{job="tandem",instance="a",name="erasure-overdue"}', values: 1x9 }
      - { series: 'tandem_problem{job="tandem",instance="b",name="erasure-overdue"}', values: 1x2 0x9 }
    alert_rule_test: [{ alertname: TandemErasureOverdue, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemErasureOverdue",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",instance="a",name="erasure-overdue",severity="critical"}', value: 1 }

  - name: TandemRequestErrors
    interval: 1m
    input_series:
      - { series: 'tandem_http_requests_total{job="quota",path="/messages",status="507"}', values: 0+60x20 }
      - { series: 'tandem_http_requests_total{job="tandem",instance="a",path="/messages",status="201"}', values: 0+90x9 }
      - { series: 'tandem_http_requests_total{job="tandem",instance="a",path="/messages",status="503"}', values: 0+10x9 }
      - { series: 'tandem_http_requests_total{job="healthy",instance="a",path="/messages",status="422"}', values: 0+99x9 }
      - { series: 'tandem_http_requests_total{job="healthy",instance="a",path="/messages",status="503"}', values: 0+1x9 }
      - { series: 'tandem_http_requests_total{job="healthy",instance="a",path="/readyz",status="503"}', values: 0+50x9 }
      - { series: 'tandem_http_requests_total{job="sqs",instance="a",path="/",status="503"}', values: 0+10x9 }
    alert_rule_test: [{ alertname: TandemRequestErrors, eval_time: 5m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemRequestErrors",alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{job="tandem",severity="critical"}', value: 1 }
          - { labels: '{job="sqs",severity="critical"}', value: 1 }

  - name: TandemMemoryBudgetExhausted
    interval: 1m
    input_series:
      - { series: 'tandem_memory_waiting_requests{job="tandem",instance="a"}', values: 3x9 }
      - { series: 'tandem_memory_waiting_requests{job="tandem",instance="b"}', values: 3 0x9 }
    alert_rule_test: [{ alertname: TandemMemoryBudgetExhausted, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemMemoryBudgetExhausted",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemConnectionsFull
    interval: 1m
    input_series:
      - { series: 'tandem_http_refusals_total{job="tandem",instance="a",reason="too_many_connections"}', values: 0 0 3x20 }
      - { series: 'tandem_http_refusals_total{job="tandem",instance="b",reason="bad_request"}', values: 0+1x20 }
      - { series: 'tandem_problem{job="tandem",instance="a",name="connections-full"}', values: 1x20 }
    alert_rule_test:
      - { alertname: TandemConnectionsFull, eval_time: 1m, exp_alerts: [] }
      - { alertname: TandemConnectionsFull, eval_time: 8m, exp_alerts: [] }
      - { alertname: TandemProblem, eval_time: 15m, exp_alerts: [] }
    promql_expr_test:
      - expr: sum without (alertname, alertstate, reason) (ALERTS{alertname="TandemConnectionsFull",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemFileDescriptorsLow
    interval: 1m
    input_series:
      - { series: 'process_open_fds{job="tandem",instance="a"}', values: 90x9 }
      - { series: 'process_max_fds{job="tandem",instance="a"}', values: 100x9 }
      - { series: 'tandem_ready{job="tandem",instance="a"}', values: 1x9 }
      - { series: 'process_open_fds{job="other",instance="a"}', values: 90x9 }
      - { series: 'process_max_fds{job="other",instance="a"}', values: 100x9 }
    alert_rule_test: [{ alertname: TandemFileDescriptorsLow, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemFileDescriptorsLow",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",instance="a",severity="warning"}', value: 1 }

  - name: TandemQueueStalled
    interval: 1m
    input_series:
      - { series: 'tandem_ready{job="tandem",instance="a"}', values: 1x7 stale }
      - { series: 'tandem_ready{job="tandem",instance="b"}', values: 1x20 }
      - { series: 'tandem_ready{job="tandem",instance="cut-off"}', values: 0x20 }
      # The loss of node a does not restart the delay.
      - series: 'tandem_consumer_backlog_age_seconds{job="tandem",instance="a",consumer="jobs"}'
        values: 0+60x7 stale
      - { series: 'tandem_consumer_backlog_age_seconds{job="tandem",instance="b",consumer="jobs"}', values: 0+60x20 }
      - { series: 'tandem_consumer_paused{job="tandem",instance="b",consumer="jobs"}', values: 0x20 }
      - { series: 'tandem_consumer_backlog_age_seconds{job="tandem",instance="b",consumer="busy"}', values: 200x20 }
      - series: 'tandem_consumer_backlog_age_seconds{job="tandem",instance="cut-off",consumer="busy"}'
        values: 200+60x20
      - { series: 'tandem_consumer_backlog_age_seconds{job="tandem",instance="b",consumer="off"}', values: 0+60x20 }
      - { series: 'tandem_consumer_paused{job="tandem",instance="b",consumer="off"}', values: 1x20 }
    alert_rule_test: [{ alertname: TandemQueueStalled, eval_time: 10m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemQueueStalled",alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{job="tandem",consumer="jobs",severity="warning"}', value: 1 }

  - name: TandemJobHung
    interval: 1m
    input_series:
      - { series: 'tandem_ready{job="tandem",instance="a"}', values: 1x40 }
      - { series: 'tandem_consumer_oldest_running_seconds{job="tandem",instance="a",consumer="a"}', values: 0+60x40 }
      - { series: 'tandem_consumer_oldest_running_seconds{job="tandem",instance="a",consumer="b"}', values: 600x40 }
    alert_rule_test: [{ alertname: TandemJobHung, eval_time: 30m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemJobHung",alertstate="firing"})
        eval_time: 33m
        exp_samples:
          - { labels: '{job="tandem",consumer="a",severity="warning"}', value: 1 }

  - name: TandemHookRejecting
    interval: 1m
    input_series:
      - { series: 'tandem_hook_requests_total{job="tandem",hook="github",result="rejected"}', values: 0+1x30 }
      - { series: 'tandem_hook_requests_total{job="tandem",hook="github",result="accepted"}', values: 7x30 }
      - { series: 'tandem_hook_requests_total{job="tandem",hook="probed",result="rejected"}', values: 0+9x30 }
      - { series: 'tandem_hook_requests_total{job="tandem",hook="probed",result="accepted"}', values: 0+1x30 }
    alert_rule_test: [{ alertname: TandemHookRejecting, eval_time: 5m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemHookRejecting",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{job="tandem",hook="github",severity="warning"}', value: 1 }

  - name: TandemQueueFailing
    interval: 1m
    input_series:
      - { series: 'tandem_consumer_attempts_total{job="tandem",consumer="jobs",result="failure"}', values: 0+3x30 }
      - { series: 'tandem_consumer_attempts_total{job="tandem",consumer="jobs",result="success"}', values: 0+1x30 }
      - { series: 'tandem_consumer_attempts_total{job="tandem",consumer="busy",result="failure"}', values: 0+3x30 }
      - { series: 'tandem_consumer_attempts_total{job="tandem",consumer="busy",result="success"}', values: 0+90x30 }
      - { series: 'tandem_consumer_attempts_total{job="tandem",consumer="idle",result="failure"}', values: 9x30 }
    alert_rule_test: [{ alertname: TandemQueueFailing, eval_time: 15m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemQueueFailing",alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{job="tandem",consumer="jobs",severity="warning"}', value: 1 }

  - name: TandemCompactionBehind
    interval: 1m
    input_series:
      - { series: 'tandem_storage_bytes{job="tandem",instance="a"}', values: 9e9x70 }
      - { series: 'tandem_storage_live_bytes{job="tandem",instance="a"}', values: 2e9x70 }
      - { series: 'tandem_storage_bytes{job="healthy",instance="a"}', values: 9e9x70 }
      - { series: 'tandem_storage_live_bytes{job="healthy",instance="a"}', values: 5e9x70 }
      - { series: 'tandem_storage_bytes{job="small",instance="a"}', values: 2e8x70 }
      - { series: 'tandem_storage_live_bytes{job="small",instance="a"}', values: 0x70 }
    alert_rule_test: [{ alertname: TandemCompactionBehind, eval_time: 59m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemCompactionBehind",alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: TandemQuotaRefusing
    interval: 1m
    input_series:
      - { series: 'tandem_quota_refusals_total{job="tandem",instance="a"}', values: 0+2x20 }
      - { series: 'tandem_quota_refusals_total{job="burst",instance="a"}', values: 0 50x20 }
    alert_rule_test: [{ alertname: TandemQuotaRefusing, eval_time: 10m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemQuotaRefusing",alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: TandemSubjectRefused
    interval: 1m
    input_series:
      - { series: 'tandem_notice{job="tandem",instance="a",name="subject-refused"}', values: 1x20 }
      - { series: 'tandem_notice{job="burst",instance="a",name="subject-refused"}', values: 1 1 0x20 }
    alert_rule_test: [{ alertname: TandemSubjectRefused, eval_time: 9m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemSubjectRefused",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: TandemUnhandledMessagesRemoved
    interval: 1m
    input_series:
      - { series: 'tandem_unhandled_messages_removed_total{job="tandem",instance="a"}', values: 0x4 7x90 }
      - { series: 'tandem_unhandled_messages_removed_total{job="healthy",instance="a"}', values: 3x4 0x90 }
    alert_rule_test:
      - { alertname: TandemUnhandledMessagesRemoved, eval_time: 4m, exp_alerts: [] }
      - { alertname: TandemUnhandledMessagesRemoved, eval_time: 70m, exp_alerts: [] }
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemUnhandledMessagesRemoved"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",severity="critical"}', value: 1 }

  - name: TandemQueueDropping
    interval: 1m
    input_series:
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="a",consumer="jobs",reason="dropped"}'
        values: 0x4 7 stale
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="b",consumer="jobs",reason="dropped"}'
        values: 0x4 7x90
      # An old loss raises no alert, even if a node restarts and replays it.
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="a",consumer="old",reason="dropped"}'
        values: 3x90
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="b",consumer="old",reason="dropped"}'
        values: 3 3 0 3x90
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="b",consumer="other",reason="skipped"}'
        values: 0+1x90
    alert_rule_test:
      - { alertname: TandemQueueDropping, eval_time: 4m, exp_alerts: [] }
      - { alertname: TandemQueueDropping, eval_time: 70m, exp_alerts: [] }
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemQueueDropping",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{job="tandem",consumer="jobs",severity="warning"}', value: 1 }

  - name: TandemDeadLettersExpired
    interval: 1m
    input_series:
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="a",consumer="jobs",reason="expired-dead"}'
        values: 0x4 7 stale
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="b",consumer="jobs",reason="expired-dead"}'
        values: 0x4 7x90
      # An old loss raises no alert, even if a node restarts and replays it.
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="a",consumer="old",reason="expired-dead"}'
        values: 3x90
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="b",consumer="old",reason="expired-dead"}'
        values: 3 3 0 3x90
      - series: 'tandem_consumer_unacknowledged_total{job="tandem",instance="b",consumer="other",reason="expired"}'
        values: 0+1x90
    alert_rule_test:
      - { alertname: TandemDeadLettersExpired, eval_time: 4m, exp_alerts: [] }
      - { alertname: TandemDeadLettersExpired, eval_time: 70m, exp_alerts: [] }
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemDeadLettersExpired",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{job="tandem",consumer="jobs",severity="warning"}', value: 1 }

  - name: TandemMovedDeadLettersLost
    interval: 1m
    input_series:
      - { series: 'tandem_consumer_moved_lost_total{job="tandem",instance="a",consumer="jobs"}', values: 0x4 7x90 }
      - { series: 'tandem_consumer_moved_lost_total{job="tandem",instance="a",consumer="old"}', values: 3x90 }
    alert_rule_test: [{ alertname: TandemMovedDeadLettersLost, eval_time: 70m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemMovedDeadLettersLost",alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{job="tandem",consumer="jobs",severity="warning"}', value: 1 }

  - name: TandemDeadLetters
    interval: 1m
    input_series:
      - { series: 'tandem_consumer_messages{job="tandem",instance="a",consumer="jobs",state="dead"}', values: 2x9 }
      - { series: 'tandem_consumer_messages{job="tandem",instance="b",consumer="jobs",state="dead"}', values: 2x9 }
      - { series: 'tandem_consumer_messages{job="tandem",instance="a",consumer="busy",state="leased"}', values: 2x9 }
    alert_rule_test: [{ alertname: TandemDeadLetters, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemDeadLetters",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",consumer="jobs",severity="warning"}', value: 1 }

  - name: TandemPushFailing
    interval: 1m
    input_series:
      - { series: 'tandem_push_attempts_total{job="tandem",instance="a",result="failure"}', values: 0+6x20 }
      - { series: 'tandem_push_attempts_total{job="tandem",instance="a",result="success"}', values: 0+4x20 }
      - { series: 'tandem_push_attempts_total{job="healthy",instance="a",result="failure"}', values: 0+4x20 }
      - { series: 'tandem_push_attempts_total{job="healthy",instance="a",result="success"}', values: 0+6x20 }
    alert_rule_test: [{ alertname: TandemPushFailing, eval_time: 15m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemPushFailing",alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: TandemConsumerStateFilling
    interval: 1m
    input_series:
      - { series: 'tandem_consumer_state_bytes{job="tandem",instance="a"}', values: 62914560x20 }
      - { series: 'tandem_consumer_state_bytes{job="healthy",instance="a"}', values: 60000000x20 }
    alert_rule_test: [{ alertname: TandemConsumerStateFilling, eval_time: 9m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemConsumerStateFilling",alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{job="tandem",severity="warning"}', value: 1 }

  - name: A problem links to its page on the node
    interval: 1m
    input_series: [{ series: 'tandem_problem{instance="a:12345",name="disk-full"}', values: 1x9 }]
    alert_rule_test:
      - alertname: TandemCriticalProblem
        eval_time: 2m
        exp_alerts:
          - exp_labels: { instance: "a:12345", name: disk-full, severity: critical }
            exp_annotations:
              summary: a:12345 reports disk-full
              description: See the problem in `tandem status`, and its remedy at http://a:12345/problems/disk-full.
              runbook_url: docs/operate/alerts.md#tandemcriticalproblem

  - name: TandemPartitionUnavailable
    interval: 1m
    input_series:
      - { series: 'tandem_partition_available{job="tandem",instance="a",stream="TANDEM_0"}', values: 0x9 }
      - { series: 'tandem_partition_available{job="tandem",instance="a",stream="TANDEM_1"}', values: 1x9 }
    alert_rule_test: [{ alertname: TandemPartitionUnavailable, eval_time: 1m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemPartitionUnavailable",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",severity="critical",stream="TANDEM_0"}', value: 1 }

  - name: TandemPartitionFull
    interval: 1m
    input_series:
      - { series: 'tandem_partition_full{job="tandem",instance="a",stream="TANDEM_0"}', values: 1x9 }
      - { series: 'tandem_partition_full{job="tandem",instance="a",stream="TANDEM_1"}', values: 0x9 }
    alert_rule_test: [{ alertname: TandemPartitionFull, eval_time: 1m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemPartitionFull",alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{job="tandem",severity="critical",stream="TANDEM_0"}', value: 1 }

  - name: TandemPartitionFilling
    interval: 1m
    input_series:
      - { series: 'tandem_partition_filling{job="tandem",instance="a",stream="TANDEM_0"}', values: 1x9 }
      - { series: 'tandem_partition_filling{job="tandem",instance="a",stream="TANDEM_1"}', values: 0x9 }
    alert_rule_test: [{ alertname: TandemPartitionFilling, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemPartitionFilling",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",severity="warning",stream="TANDEM_0"}', value: 1 }

  - name: TandemPartitionDeletesJobs
    interval: 1m
    input_series:
      - { series: 'tandem_partition_deletes_jobs{job="tandem",instance="a",stream="TANDEM_0"}', values: 1x9 }
      - { series: 'tandem_partition_deletes_jobs{job="tandem",instance="a",stream="TANDEM_1"}', values: 0x9 }
    alert_rule_test: [{ alertname: TandemPartitionDeletesJobs, eval_time: 4m, exp_alerts: [] }]
    promql_expr_test:
      - expr: sum without (alertname, alertstate) (ALERTS{alertname="TandemPartitionDeletesJobs",alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{job="tandem",severity="warning",stream="TANDEM_0"}', value: 1 }
