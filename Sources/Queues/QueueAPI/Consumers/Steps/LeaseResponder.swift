import HTTPTypes
package import TandemBroker
package import TandemConsumers
package import TandemHTTPServer
import TandemHTTPTransport
import TandemMessageQueries
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// Sends leased messages to a worker, within the memory budget.
package struct LeaseResponder: AttemptPart {
    let step: ConsumerAttempt

    /// Leases messages and responds with them. If the response does not reach the client, the leases are released.
    ///
    /// - Parameters:
    ///   - wait: counts from the arrival of the request.
    ///   - mayDeliverAgain: whether a retry can get the same leases once `render` has run. They are then not released,
    ///     because the client may have them although this response was lost.
    package func lease(
        from name: ExactText,
        max count: Int,
        for duration: Duration?,
        wait: Duration,
        mayDeliverAgain: Bool = false,
        worker: String? = nil,
        render: @escaping @Sendable ([LeasedMessage]) -> Response
    ) {
        let hangUp = CancellationToken()
        pending.exchange.onHangUp { hangUp.cancel() }
        guard !hangUp.isCancelled else { return }
        let remainingWait = max(.zero, pending.begun + wait - .now)
        let operation = TypedOperation.lease(max: count, duration: duration, wait: remainingWait, worker: worker)
        step.perform(operation.on(name, visible: caller.usableConsumers)) { deliveries, copies in
            guard !deliveries.isEmpty else { return step.respond { render([]).stored(copies: copies) } }
            let attachLeases = tracking(deliveries, of: name, mayDeliverAgain: mayDeliverAgain)
            deliver(deliveries) { deliveries in
                var response = render(deliveries).stored(copies: copies)
                attachLeases(&response)
                return response
            }
        } submitted: { id in
            hangUp.onCancel { [replica] in replica.cancelLease(id) }
        }
    }

    /// Returns a function that makes a response responsible for these leases. They are released unless that response
    /// reaches the client. Dropping the function releases them too, which covers every error path.
    func tracking(_ deliveries: [LeasedMessage], of name: ExactText, mayDeliverAgain: Bool = false)
        -> @Sendable (inout Response) -> Void
    {
        let leases = deliveries.map(\.lease)
        let receipt = queues.leaseReturn.receipt(for: leases, of: name, request: request)
        let listsLeases = request.isForwarded && request.header(.leases) != nil
        let end = deliveries.lazy.map(\.until).min()
        return { response in
            if mayDeliverAgain { receipt.confirm() } else { response.receipt = receipt }
            if listsLeases, let end {
                let releasable = mayDeliverAgain ? nil : name
                response.headers[.leases] = LeaseReturn.header(for: leases, of: releasable, until: end)
            }
        }
    }

    private func deliver(
        _ deliveries: [LeasedMessage],
        granted: MemoryReservation? = nil,
        render: @escaping @Sendable ([LeasedMessage]) -> Response
    ) {
        let size = deliveries.indices.reduce(0) { $0 + deliveries[$1].message.approximateBytes }
        let memory = node.configuration.server.memory
        guard size > MemoryBudget.exemptBytesMax else { return step.respond { render(deliveries) } }
        if let reservation = granted ?? memory.reserve(size, for: .responses, share: caller.memoryShare) {
            return step.respond { render(deliveries).holding(reservation) }
        }
        // Hold only the leases while waiting for memory, and read the messages again afterwards.
        let leases = deliveries.map { (lease: $0.lease, attempt: $0.attempt, until: $0.until) }
        // Wait for at most half of the lease, because a lease that expires meanwhile would count as an attempt.
        let start = now.millisecondsSinceEpoch
        let remaining = Duration.milliseconds(max(start, deliveries[0].until.millisecondsSinceEpoch) - start)
        let timeout = min(node.configuration.server.memoryWait, remaining / 2)
        memory.reserve(size, for: .responses, share: caller.memoryShare, within: timeout) { reservation in
            guard let reservation else { return pending.refuse(Problem(Refusal.overloaded)) }
            step.runAsync { deliver(try await readAgain(leases), granted: reservation, render: render) }
        }
    }

    /// Reads the messages of leases. Those that are gone, or exceed `bytesMax`, are left out.
    private func readAgain(
        _ leases: [(lease: Lease, attempt: Int, until: Timestamp)],
        bytesMax: Int = MessageQuery.usualBytesMax
    )
        async throws -> [LeasedMessage]
    {
        zip(leases, try await step.reader.messages(leases.map { $0.lease.id }, bytesMax: bytesMax)).compactMap {
            held,
            message in
            message.map { LeasedMessage(lease: held.lease, attempt: held.attempt, until: held.until, message: $0) }
        }
    }

    /// Finds the open message of each lease that is no longer valid, whichever lease that message has now.
    package func openMessages(for leases: [Lease], of name: ExactText) async throws -> [Lease: OpenMessage] {
        let snapshot = try await step.snapshot()
        var found: [Lease: OpenMessage] = [:]
        for lease in leases {
            guard let open = snapshot.open(name, after: lease.id - 1, limit: 1).first, open.id == lease.id else {
                continue
            }
            // A restore can give the id to a new message, which is younger than the lease.
            if let message = try await step.reader.messages([lease.id])[0], message.hlc < lease.stamp {
                found[lease] = open
            }
        }
        return found
    }

    /// Extends leases, and responds with their messages again. Calls `otherwise` if any of them is no longer valid.
    package func deliverAgain(
        _ leases: [(lease: Lease, attempt: Int)],
        of name: ExactText,
        for duration: Duration?,
        render: @escaping @Sendable ([LeasedMessage]) -> Response,
        otherwise: @escaping @Sendable () -> Void
    ) {
        let operation = TypedOperation.extend(leases.map(\.lease), duration: duration)
        step.perform(operation.on(name, visible: caller.usableConsumers)) { until, _ in
            let extended = leases.map { (lease: $0.lease, attempt: $0.attempt, until: until) }
            step.runAsync { deliver(try await readAgain(extended, bytesMax: .max), render: render) }
        } otherwise: { _ in
            otherwise()
        }
    }
}
