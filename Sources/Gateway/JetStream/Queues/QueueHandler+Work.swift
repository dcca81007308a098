import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemHTTPTransport
import TandemSharedAPI
import TandemThreads

/// The actions on a consumer: lease, ack, nack, release, extend and cancel.
extension QueueHandler {
    private func queue(_ name: ExactText, for caller: Caller) async throws(Problem) -> Queue {
        let queue = try visible(await broker.directory.recent(name), to: caller)
        try caller.requireWork(on: name, with: queue.settings.filter)
        return queue
    }

    @Sendable func lease(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let (count, duration) = try messages.leaseRequest(in: call)
        let wait = try call.wait()
        try authorizer?.requireNoDebt(call.caller)
        let hangUp = CancellationToken()
        let request = QueueBroker.LeaseRequest(count: count, duration: duration, hangUp: hangUp)
        try serve(call, wait: wait, onHangUp: { hangUp.cancel() }) { [self] () throws(Problem) in
            let (queue, jobs) = try await broker.lease(request, wait: wait) { () throws(Problem) in
                try await self.queue(name, for: call.caller)
            }
            let memoryWait = messages.configuration.server.memoryWait
            guard let response = await response(with: jobs, of: queue, for: call.caller, memoryWait: memoryWait) else {
                throw Problem(.overloaded, "The gateway has no memory for the response. Retry with backoff.")
            }
            return response
        }
    }

    @Sendable func acknowledge(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let ack = try messages.ackRequest(in: call)
        guard ack.through == nil else {
            throw .notOnThisEngine("An ack with through", .init(field: "through"), advice: "Use leases.")
        }
        guard ack.send == nil else {
            let advice = "Send the messages with an Idempotency-Key first, and then ack."
            throw .notOnThisEngine("An atomic ack and send", .init(field: "send"), advice: advice)
        }
        let begun = MonotonicInstant.now
        try serve(call) { [self] () throws(Problem) in
            let queue = try await queue(name, for: call.caller)
            try await broker.send(.handled, for: broker.deliveries(of: ack.leases, in: queue), of: queue)
            guard let next = ack.next else { return Response(status: .noContent) }
            if authorizer?.isInDebt(call.caller) == true { return Self.response(with: []) }
            // After a slow ack, the client may have given up, and new leases would only cost attempts.
            let request = QueueBroker.LeaseRequest(count: next.count, duration: next.duration)
            let jobs: [LeasedMessage] = .now < begun + .seconds(1) ? await broker.next(request, from: queue) : []
            return await response(with: jobs, of: queue, for: call.caller, memoryWait: .zero) ?? Self.response(with: [])
        }
    }

    func change(_ change: LeaseChange) -> Route.Handler {
        { [self] call throws(Problem) in
            let name = try call.consumerName()
            let operation = try messages.operation(change, in: call)
            try serve(call) { [self] () throws(Problem) in
                try await perform(operation, on: queue(name, for: call.caller))
            }
        }
    }

    @Sendable func cancel(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        guard case .ids(let ids, let reason) = try messages.cancelRequest(in: call) else {
            let advice = "Give ids. /status names each job that keeps a partition full."
            throw .notOnThisEngine("Cancelling without ids", .init(field: "ids"), advice: advice)
        }
        try serve(call) { [self] () throws(Problem) in
            let count = try await broker.cancel(ids, reason: reason) { () throws(Problem) in
                try usable(await broker.directory.current(name), by: call.caller)
            }
            return .json(text: .object { $0.add("count", count) })
        }
    }

    private func perform(_ operation: ConsumerOperation, on queue: Queue) async throws(Problem) -> Response {
        switch operation {
        case .nack(let leases, let delay, let reason, let areDead, _):
            try await broker.requireHeld(leases, in: queue)
            let deliveries = try broker.deliveries(of: leases, in: queue)
            try await broker.reject(deliveries, of: queue, delay: delay, reason: reason, areDead: areDead)
        case .release(let leases, let delay, _):
            try await broker.requireHeld(leases, in: queue)
            try await broker.release(leases, of: queue, delay: delay ?? .zero)
        case .extend(let leases, let duration):
            try await broker.requireHeld(leases, in: queue)
            let duration = duration ?? queue.settings.lease
            let until = Expiry.after(duration).moment(since: .wallClock)
            try await broker.send(.redeliver(after: duration), for: broker.deliveries(of: leases, in: queue), of: queue)
            return .json(text: .object { $0.add("until", until.description) })
        default: preconditionFailure("not a change of leases")
        }
        return Response(status: .noContent)
    }

    /// The jobs are released unless the response reaches the client. Nil if there is no memory for it.
    private func response(with jobs: [LeasedMessage], of queue: Queue, for caller: Caller, memoryWait: Duration) async
        -> Response?
    {
        guard !jobs.isEmpty else { return Self.response(with: []) }
        let leases = jobs.map(\.lease)
        let receipt = DeliveryReceipt { [broker] in
            Task {
                // A stalled response can outlast its leases.
                let lost = Set(await broker.lostLeases(among: leases, in: queue))
                await broker.attempt("release undelivered jobs", on: queue) { () throws(Problem) in
                    try await broker.release(leases.filter { !lost.contains($0) }, of: queue, delay: .zero)
                }
            }
        }
        var response = Self.response(with: jobs)
        response.receipt = receipt
        let size = response.body.count
        guard size > MemoryBudget.exemptBytesMax else { return response }
        let memory = messages.configuration.server.memory
        let reservation = await memory.reserve(size, for: .responses, share: caller.memoryShare, orWait: memoryWait)
        return reservation.map(response.holding)
    }

    private static func response(with jobs: [LeasedMessage]) -> Response {
        let json = [UInt8].object { json in
            json.reserveCapacity(jobs.reduce(32) { $0 + $1.message.content.utf8.count + 256 })
            json.add("deliveries", objects: jobs) { $0.add($1) }
        }
        return .json(text: json)
    }
}
