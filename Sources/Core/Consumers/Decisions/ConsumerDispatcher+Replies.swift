package import TandemBroker

// The time of a lease runs from its reply, which a slow commit delays.
extension ConsumerDispatcher {
    /// - Parameter find: returns the leases whose reply is not sent yet. They do not run out.
    package func watchUnsentReplies(_ find: @escaping () -> Set<Lease>) { timers.findUnsentReplies = find }

    /// How long a lease lasts that was just granted or extended until this time.
    package func leaseTime(until: Timestamp) -> Duration { until.duration(since: context.now) }

    /// Starts the time of the leases in a late reply again, and returns the result to send instead.
    ///
    /// - Parameter margin: how long the commit of this change is expected to take. The leases start after it.
    package func restartLeases(in result: ConsumerResult, of request: ConsumerRequest, margin: Duration)
        -> ConsumerResult
    {
        guard case .consumer(let name, let operation, _) = request else { return result }
        let start = context.now.adding(margin)
        switch (operation, result) {
        case (.lease(_, let duration, _, _), .leased(let deliveries)):
            guard let consumer = context[name] else { return .leased([]) }
            return .leased(leases.restart(deliveries, of: consumer, from: start, for: duration))
        case (.extend(let held, let duration), _):
            guard let consumer = context[name] else { return result }
            return .extended(until: leases.restartExtension(of: held, consumer, from: start, by: duration))
        default: return result
        }
    }

    /// Returns the jobs to their queue, without counting an attempt. Returns whether any was still leased.
    package func release(_ withdrawn: WithdrawnLeases) -> Bool {
        let running = withdrawn.ids.compactMap {
            leases.running(Lease(id: $0, stamp: withdrawn.stamp), of: withdrawn.consumer)
        }
        leases.release(running, of: withdrawn.consumer)
        return !running.isEmpty
    }
}
