import TandemAPI
import TandemBroker
import TandemCoding
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemRetention
import TandemSharedAPI

/// `GET /metrics` for Prometheus and similar tools.
struct MetricsHandler: RouteHandler {
    let node: NodeContext
    let queues: (any QueueFeature)?
    let statusHandler: StatusHandler

    /// After this time, a scrape gets the backlogs of the previous one.
    private static let backlogWait = Duration.milliseconds(500)
    /// How many of the largest recipients of job queues have a series.
    private static let recipientsMax: Int = 10

    func report(_ call: RoutedRequest) throws(Problem) {
        let routes = call.table
        guard let queues else { return call.exchange.respond(response(routes: routes)) }
        call.exchange.park(until: Self.backlogWait) { response(routes: routes) }
        queues.refreshMetrics { call.exchange.respond { response(routes: routes) } }
    }

    private func response(routes: [Route]) -> Response {
        var metrics = MetricsText()
        let status = statusHandler.measuredStatus()
        addNode(status, to: &metrics)
        addLog(status, to: &metrics)
        addCompaction(status, to: &metrics)
        addMembers(status, to: &metrics)
        addTimes(status, to: &metrics)
        queues?.add(to: &metrics)
        return HTTPMetrics(server: node.server, authorizer: authorizer).response(routes: routes, after: metrics)
    }

    private func addNode(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        metrics.begin("node_info", .gauge, "Node metadata as labels; always 1.")
        let version = configuration.version
        metrics.add("node_info", ["node": status.nodeID.rawValue, "kind": status.kind.name, "version": version], 1)
        let uptime = node.lifecycle.uptime / .seconds(1)
        metrics.add("uptime_seconds", .gauge, "Time since the process started.", uptime)
        let isReady = node.relay.probe.checkLink(knowing: status) && status.isReady
        metrics.add("ready", .gauge, "Whether the node is ready to serve requests.", isReady ? 1 : 0)
        metrics.add("primary", .gauge, "Whether the node is the primary.", status.role == .leader ? 1 : 0)
        metrics.add("term", .gauge, "The current Raft term.", Double(status.term))
        func add(_ metric: String, _ present: [ReplicaStatus.Problem], ofNotices: Bool) {
            metrics.begin(metric, .gauge, "Active \(metric)s from /status; see /problems/NAME.")
            for name in StatusProblemName.allCases where name.isNotice == ofNotices {
                metrics.add(metric, ["name": name.rawValue], present.contains { $0.name == name } ? 1 : 0)
            }
        }
        add("problem", status.problems, ofNotices: false)
        add("notice", status.notices, ofNotices: true)
    }

    private func addLog(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        metrics.add("messages", .gauge, "Messages retained on this node.", Double(status.messageCount))
        metrics.begin("log_index", .gauge, "The last persisted, committed and applied log index.")
        metrics.add("log_index", ["state": "last"], Double(status.lastIndex))
        metrics.add("log_index", ["state": "committed"], Double(status.commitIndex))
        metrics.add("log_index", ["state": "applied"], Double(status.appliedIndex))
        metrics.add("storage_bytes", .gauge, "The size of the log on disk.", Double(status.storageBytes))
        metrics.add(
            "index_corruptions_total",
            .counter,
            "Times that the message index was found corrupt and rebuilt.",
            Double(status.indexCorruptions)
        )
        metrics.add(
            "last_backup_timestamp_seconds",
            .gauge,
            "The Unix time of the last complete backup that this node served; 0 if there is none.",
            Double((status.lastBackupMilliseconds ?? 0) / 1000)
        )
        if let free = status.freeBytes {
            metrics.add("storage_free_bytes", .gauge, "Free disk space.", Double(free))
        }
    }

    private func addCompaction(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        metrics.add("log_oldest_index", .gauge, "The first entry in this node's log.", Double(status.oldestIndex))
        func add(_ name: String, _ help: String, _ count: Int) { metrics.add(name, .counter, help, Double(count)) }
        let cleaned = status.cleaning
        add("compaction_carried_bytes_total", "Bytes that compaction appended to the log.", cleaned.carriedBytes)
        add("compaction_removed_messages_total", "Messages that compaction removed.", cleaned.removedMessages)
        add("quota_refusals_total", "Writes refused because a recipient was full.", cleaned.refusedWrites)

        guard let cleaning = status.cleaningAsPrimary else { return }
        if let bytes = cleaning.liveBytes {
            metrics.add("storage_live_bytes", .gauge, "An estimate of the log's bytes that are needed.", Double(bytes))
        }
        if let usage = cleaning.usage { addRecipients(usage, to: &metrics) }
    }

    private func addRecipients(_ usage: StorageUsage, to metrics: inout MetricsText) {
        let help = "The retained bytes of the largest recipients of job queues, and of all others without a name."
        metrics.begin("recipient_bytes", .gauge, help)
        let named = queues?.monitoredRecipients ?? []
        var rest = usage.total.bytesWithScheduled
        for recipient in usage.recipients.filter({ named.contains($0.name) }).prefix(Self.recipientsMax) {
            let bytes = recipient.amount.bytesWithScheduled
            metrics.add("recipient_bytes", ["recipient": recipient.name.text], Double(bytes))
            rest -= bytes
        }
        metrics.add("recipient_bytes", ["recipient": ""], Double(max(0, rest)))
    }

    private func addMembers(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        func add(_ name: String, _ help: String, _ value: (ReplicaStatus.Member) -> Double?) {
            let known = status.members.compactMap { member in value(member).map { (member.id.rawValue, $0) } }
            guard !known.isEmpty else { return }
            metrics.begin(name, .gauge, help)
            for (id, value) in known { metrics.add(name, ["member": id], value) }
        }
        add("member_reachable", "Whether the member is reachable from this node.") { $0.reachable.map { $0 ? 1 : 0 } }
        add("member_stalled", "Whether the member has stopped storing entries.") { $0.isStalled.map { $0 ? 1 : 0 } }
        add("member_lag_entries", "Replication lag in log entries, measured by the primary.") {
            $0.lagEntries.map { Double($0) }
        }
        add("member_lag_seconds", "For how long the member has lacked an entry, measured by the primary.") { member in
            member.lagTime.map { $0 / .seconds(1) }
        }
        add("member_clock_offset_seconds", "How far the member's clock is ahead of this node's.") { member in
            member.clockOffsetMilliseconds.map { $0 / 1000 }
        }
    }

    private func addTimes(_ status: ReplicaStatus, to metrics: inout MetricsText) {
        let replicaMetrics = status.metrics
        func add(_ name: String, _ help: String, _ times: LatencyHistogram) {
            metrics.begin(name, .histogram, help)
            metrics.add(name, [], times)
        }
        let commits = replicaMetrics.commits
        add("commit_duration_seconds", "Write latency on the primary, from proposal to response.", commits)
        add(
            "replication_duration_seconds",
            "Replication latency, from sending entries until a member has persisted them.",
            replicaMetrics.replications
        )
        add("sync_duration_seconds", "Log fsync latency.", status.syncs)
        add("turn_duration_seconds", "Duration of one replica event loop iteration.", status.turns)
        metrics.add(
            "longest_turn_seconds",
            .gauge,
            "The longest replica event loop iteration of the last one to two minutes.",
            status.longestTurn / .seconds(1)
        )
        metrics.add(
            "slow_turns_total",
            .counter,
            "Replica event loop iterations that took at least half of the election timeout.",
            Double(status.slowTurnCount)
        )
        metrics.add(
            "leader_changes_total",
            .counter,
            "Leader changes seen, including losses of the leader.",
            Double(replicaMetrics.leaderChanges)
        )
        metrics.begin("waiting_requests", .gauge, "Requests waiting for a primary or for enough copies.")
        metrics.add("waiting_requests", ["for": "primary"], Double(replicaMetrics.heldRequests))
        metrics.add("waiting_requests", ["for": "commit"], Double(replicaMetrics.pendingWrites))
    }
}
