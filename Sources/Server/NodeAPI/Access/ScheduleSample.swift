import Consumers
import HTTPAPI
import Messaging
import Node
import Synchronization

/// The senders of some pending schedules, which show what part of all schedules a prefix has. Recipients would not do,
/// because anyone can send to a prefix. A sample needs no replicated counter, and still reflects cancellations and the
/// time before a failover.
final class ScheduleSample: Sendable {
    private struct State {
        var senders: [ExactText] = []
        var expiry: ContinuousClock.Instant = .now
    }

    /// Estimates a quarter with a standard error of three percentage points.
    static let size: Int = 200
    private static let lifetime: Duration = .seconds(5)

    private let state: Mutex<State> = Mutex(State())

    /// Returns nil to the one caller that must renew the sample. Others get the old one meanwhile.
    func current() -> [ExactText]? {
        state.withLock { state in
            if .now < state.expiry { return state.senders }
            state.expiry = .now + Self.lifetime
            return nil
        }
    }

    func renew(with senders: [ExactText]) { state.withLock { $0.senders = senders } }
}

extension ConsumerAttempt {
    /// Continues unless the caller's application has used its share of the space for schedules.
    func requireShareOfSchedules(then next: @escaping @Sendable () throws -> Void) throws {
        guard caller.isTenant else { return try next() }
        let snapshot = replica.recentConsumers
        try caller.requireUnreservedSpace(in: snapshot)
        let limit = snapshot.shareOfPrefix(below: ConsumerLimits.stateBytesWarning)
        let totalBytes = snapshot.scheduleBytes
        // All schedules together are usually smaller than the share, so that nothing needs to be read.
        guard let prefix = caller.prefix, totalBytes >= limit else { return try next() }

        let check: @Sendable ([ExactText]) throws -> Void = { senders in
            let ownBytes = totalBytes * senders.count { $0.hasPrefix(prefix) } / max(1, senders.count)
            guard ownBytes >= limit else { return try next() }
            let detail =
                "The scheduled messages of the token's prefix have used their share of the state. "
                + "Cancel some, or wait until they are due."
            throw Problem(.stateFull, detail)
        }
        if let senders = node.scheduleSample.current() { return try check(senders) }
        runAsync {
            let senders = try await readSchedules {
                try snapshot.sampleScheduledSenders(size: ScheduleSample.size, record: $0)
            }
            node.scheduleSample.renew(with: senders)
            try check(senders)
        }
    }
}
