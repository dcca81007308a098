import TandemBroker
import TandemCoding
import TandemConsumers
import TandemNodeRuntime
import TandemRetention
import TandemSharedAPI
import TandemThreads

/// What operators see of the consumers' work. The primary responds, because only it knows their recent history.
struct OverviewHandler: QueueRouteHandler {
    /// Ranking this many consumers costs a confined caller as much as one request.
    private static let consumersPerRequest: Int = 100

    let queues: QueueContext
    let survey: BacklogSurvey

    /// `GET /backlogs`.
    func rankConsumers(_ call: RoutedRequest) throws(Problem) {
        let prefix = try call.caller.prefixForListing("")
        let selection = try ConsumerRanking.Selection(call.query, prefix: prefix, limit: messages.pageLimit(call))
        if call.caller.prefix != nil {
            let scanned = replica.recentConsumers.definitions(inside: ExactText(prefix)).count
            try authorizer?.charge(call, messages: scanned / Self.consumersPerRequest, bodyBytes: 0)
        }
        try queues.serve(call) { step in
            try await step.requirePrimary()
            try await awaiting { done in survey.refresh { done(()) } }
            let check = check(in: try await step.snapshot())
            let deadline = MonotonicInstant.now + (step.pending.answerBy - .now) / 2
            let ranking = ConsumerRanking(selection, for: call.caller, check: check, until: deadline)
            let reasons = try await failureReasons(of: ranking.page.map { ($0.backlog, $0.attention) }, check, step)
            return .object { $0.add(ranking, reasons: reasons, check: check, for: call.caller) }
        }
    }

    /// `GET /consumers/{name}/activity`.
    func showActivity(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        try queues.serve(call) { step in
            let snapshot = try await step.snapshotOnPrimary()
            let consumer = try call.caller.viewedConsumer(name, in: snapshot)
            let backlogs = try await step.reader.backlogs(of: [consumer], in: snapshot)
            survey.record(backlogs)
            let waiting = try await awaiting { replica.countWaitingLeases(of: name, completion: $0) }
            let check = check(in: snapshot)
            let isFull = replica.status.cleaningAsPrimary?.usage?.fullQueues.contains(name) == true
            let attention = check.reasons(for: backlogs[0])
            let reasons = try await failureReasons(of: [(backlogs[0], attention)], check, step)
            let failures = try await WorkerErrors(consumer: consumer, step: step).failures(in: check.histories[name])
            return .object { json in
                json.add(backlogs[0], attention: attention, reason: reasons[name], check: check, for: call.caller)
                json.add(activityOf: consumer, waitingLeases: waiting, failures: failures, check: check)
                if isFull { json.add("full", true) }
            }
        }
    }

    private func failureReasons(of rows: [(Backlog, [Attention])], _ check: AttentionCheck, _ step: ConsumerAttempt)
        async throws -> [ExactText: String]
    {
        let deadline = MonotonicInstant.now + (step.pending.answerBy - .now) / 4
        var reasons: [ExactText: String] = [:]
        for (backlog, attention) in rows {
            let candidates = check.failureReasons(of: backlog.consumer, attention: attention)
            let errors = WorkerErrors(consumer: backlog.consumer, step: step)
            reasons[backlog.consumer.name] = try await errors.firstReason(among: candidates, until: deadline)
        }
        return reasons
    }

    private func check(in snapshot: ConsumerSnapshot) -> AttentionCheck {
        AttentionCheck(snapshot, of: replica, recent: (survey.table, queues.activity.histories))
    }
}

extension [UInt8] {
    fileprivate mutating func add(
        _ ranking: ConsumerRanking,
        reasons: [ExactText: String],
        check: AttentionCheck,
        for caller: Caller
    ) {
        let totals = ranking.totals
        addObject("totals") { json in
            json.add("consumers", totals.consumers)
            json.add("attention", ranking.needingAttention)
            json.add("backlog", totals.backlog)
            json.add("leased", totals.leased)
            json.add("waiting", totals.waiting)
            json.add("dead", totals.dead)
            // The state can't count schedules by prefix.
            if caller.prefix == nil { json.add("scheduled", check.snapshot.state.scheduledCount) }
        }
        add("complete", ranking.hasSeenAll && check.table.isComplete)
        add("backlogs", objects: ranking.page) { json, row in
            let reason = reasons[row.backlog.consumer.name]
            json.add(row.backlog, attention: row.attention, reason: reason, check: check, for: caller)
        }
        check.histories.rates(for: caller, in: check.snapshot).write(to: &self, at: check.now)
    }

    fileprivate mutating func add(
        activityOf consumer: Consumer,
        waitingLeases: Int,
        failures: [ConsumerHistory.Failure],
        check: AttentionCheck
    ) {
        let history = check.histories[consumer.name] ?? ConsumerHistory()
        let lastSeen = waitingLeases > 0 ? check.now : history.lastSeen(of: consumer)
        addObject("workers") { json in
            json.add("waiting", waitingLeases)
            json.add("lastSeen", orNull: lastSeen?.description)
        }
        add("failures", objects: failures) { json, failure in
            json.add("id", failure.lease.id)
            if let attempt = failure.attempt { json.add("attempt", attempt) }
            json.add("time", failure.time.description)
            json.add("reason", failure.reason)
        }
        history.rates.write(to: &self, at: check.now)
    }

    fileprivate mutating func add(
        _ backlog: Backlog,
        attention: [Attention],
        reason: String?,
        check: AttentionCheck,
        for caller: Caller
    ) {
        addObject("consumer") { $0.add(backlog, check: check, for: caller) }
        add("attention", attention.map(\.rawValue))
        add("reason", reason)
    }
}
