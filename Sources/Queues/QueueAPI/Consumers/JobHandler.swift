import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// `GET /consumers/{name}/messages/{id}` and `POST /consumers/{name}/cancel`.
struct JobHandler: QueueRouteHandler {
    let queues: QueueContext
    private let watch: JobWatch

    init(queues: QueueContext) {
        self.queues = queues
        watch = JobWatch(replica: queues.replica, lifecycle: queues.node.lifecycle)
    }

    func cancel(_ call: RoutedRequest) throws(Problem) {
        switch try messages.cancelRequest(in: call) {
        case .ids(let ids, let reason): try queues.perform(onJobs: ids, for: call) { .cancel(ids: $0, reason: reason) }
        case .search(let fields): try cancel(FailureSelection(fields, states: [.leased, .waiting]), call)
        }
    }

    private func cancel(_ selection: FailureSelection, _ call: RoutedRequest) throws(Problem) {
        guard selection.state != nil else { throw .invalidField("ids", "is missing; give message ids, or a state") }
        let name = try call.consumerName()
        try queues.serve(call) { step in
            let consumer = try await call.caller.consumer(name, in: step.snapshotOnPrimary())
            let (count, copies) = try await selection.perform(on: consumer, step) { .cancel(ids: $0) }
            return .object { $0.add("count", count) }.stored(copies: copies)
        }
    }

    func show(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let id = try call.messageID()
        let previewBytes = try call.query.previewBytes
        try queues.serve(call) { step in
            let (job, finder) = try await find(id, of: name, step)
            let sharedRecipient = JobSharing(snapshot: finder.snapshot).recipient(ifShared: job, of: name)
            let obstacle = try await obstacle(to: job, finder)
            let showsErrors = !job.isHidden && call.caller.mayReadErrors(of: finder.consumer)
            let detail = showsErrors ? try await detail(of: job, finder) : nil
            let reservation = try await step.reserve(responseBytes: job.message?.approximateBytes ?? 0)
            let response = Response.object { json in
                json.add("id", job.id)
                json.add(stageOf: job, withReason: showsErrors)
                json.add("detail", detail)
                json.add("waitsFor", obstacle?.cause.rawValue)
                if let blocker = obstacle?.blocker { json.add("blockedBy", blocker) }
                if let sharedRecipient {
                    json.add("shared", true)
                    json.add("recipient", sharedRecipient)
                }
                guard let message = job.message, !job.isHidden else { return }
                json.add(message: call.caller.view(of: message), previewBytes: previewBytes)
            }
            return response.holding(reservation)
        }
    }

    private func find(_ id: UInt64, of name: ExactText, _ step: ConsumerAttempt) async throws -> (FoundJob, JobFinder) {
        do {
            return try await waitForJob(id, of: name, step)
        } catch var problem as Problem where problem.type == .noSuchConsumer || problem.type == .noSuchMessage {
            // The name may be the job's recipient. A token that may cancel the job need not be able to list its queues.
            let sharing = JobSharing(snapshot: try await step.staleSnapshot())
            if try await sharing.isAwaited(id, at: name, step) {
                problem.members.shared = true
            } else if try await sharing.isFinished(id, at: name, step) {
                problem.members.shared = false
            }
            throw problem
        }
    }

    private func waitForJob(_ id: UInt64, of name: ExactText, _ step: ConsumerAttempt) async throws
        -> (FoundJob, JobFinder)
    {
        let deadline = step.pending.begun + step.wait
        let hangUp = CancellationToken()
        step.pending.exchange.onHangUp { hangUp.cancel() }
        var snapshot = try await step.snapshot()
        var current = id
        while true {
            let consumer = try step.caller.viewedConsumer(name, in: snapshot)
            let finder = JobFinder(consumer: consumer, snapshot: snapshot, step: step)
            let job = try await finder.follow(current)
            guard job.isPending, .now < deadline, !node.lifecycle.isStopping else { return (job, finder) }
            current = job.id
            let expiry = job.message?.expires.map {
                MonotonicInstant.now + min($0.duration(since: step.now), step.wait)
            }
            let end = min(deadline, expiry ?? deadline)
            let lane = job.message?.lane
            try await watch.wait(after: snapshot.log.applied, until: end, hangUp: hangUp) { [current] later in
                later[name].map { later.isPending(current, in: lane, for: $0) } ?? false
            }
            // The state only gets newer after the first read barrier, so later lookups need no primary.
            snapshot = try await step.staleSnapshot()
        }
    }

    private func detail(of job: FoundJob, _ finder: JobFinder) async throws -> String? {
        guard case .open = job.stage else { return nil }
        guard let index = finder.snapshot.detailRecord(of: job.id, in: finder.consumer.name) else { return nil }
        return try await finder.step.reader.readSchedules { record in try record(index).flatMap(ConsumerRecord.detail) }
    }

    private func obstacle(to job: FoundJob, _ finder: JobFinder) async throws -> JobObstacle? {
        if case .scheduled = job.stage { return JobObstacle(.due) }
        guard case .unread = job.stage, let message = job.message else { return nil }
        let (consumer, step) = (finder.consumer, finder.step)
        if let obstacle = finder.snapshot.obstacle(to: message, in: consumer, at: step.now) { return obstacle }
        if consumer.settings.rate != nil || consumer.settings.ratePerGroup != nil {
            // Only the primary knows whether workers wait. A long poll must not start again there.
            guard step.wait == .zero else { return nil }
            try await step.requirePrimary()
            let waiting = try await awaiting { replica.countWaitingLeases(of: consumer.name, completion: $0) }
            if waiting > 0 { return JobObstacle(.rate) }
        }
        return JobObstacle(consumer.counts.leased > 0 || consumer.settings.push != nil ? .turn : .worker)
    }
}

extension QueueContext {
    /// Performs an operation on open jobs, and responds with its count. An id may be the one that a job's sender got.
    func perform(
        onJobs ids: [UInt64],
        for call: RoutedRequest,
        _ operation: @escaping @Sendable ([UInt64]) -> TypedOperation<Int>
    ) throws(Problem) {
        let name = try call.consumerName()
        try serve(call) { step in
            let current = try await step.snapshotOnPrimary().openIDs(ofJobs: ids, in: name)
            let done = try await step.commit(operation(current).on(name, visible: call.caller.usableConsumers))
            return .object { $0.add("count", done.value) }.stored(copies: done.copies)
        }
    }
}

extension [UInt8] {
    fileprivate mutating func add(stageOf job: FoundJob, withReason: Bool) {
        switch job.stage {
        case .scheduled(let due, _):
            add("state", "unread")
            add("due", due.description)
        case .unread: add("state", "unread")
        case .open(let open):
            add(open, sent: job.message?.timestamp ?? .latest, withReason: withReason)
            if open.reason != nil || open.leaseExpiry != nil { add("leaseExpired", open.leaseExpiry != nil) }
        case .moved(let origin):
            add("state", "moved")
            if let origin { add("attempt", origin.attempts) }
            add("reason", origin?.reason)
            add("outcome", "\(JobOutcome.moved)")
        case .done(let outcome):
            add("state", "done")
            // A client may show only the reason.
            add("reason", outcome == .acked || outcome == .unknown ? nil : "message \(outcome)")
            add("outcome", "\(outcome)")
        }
    }
}
