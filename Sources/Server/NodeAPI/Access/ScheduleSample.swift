import Consumers
import HTTPAPI
import Messaging
import Node
import Synchronization

/// The recipients of some pending schedules, which show what part of all schedules a prefix has. A sample needs no
/// replicated counter, and still reflects cancellations and the time before a failover.
final class ScheduleSample: Sendable {
    private struct State {
        var recipients: [ExactText] = []
        var expiry: ContinuousClock.Instant = .now
    }

    /// Estimates a quarter with a standard error of three percentage points.
    static let size: Int = 200
    private static let lifetime: Duration = .seconds(5)

    private let state: Mutex<State> = Mutex(State())

    /// Returns nil to the one caller that must renew the sample. Others get the old one meanwhile.
    func current() -> [ExactText]? {
        state.withLock { state in
            if .now < state.expiry { return state.recipients }
            state.expiry = .now + Self.lifetime
            return nil
        }
    }

    func renew(with recipients: [ExactText]) { state.withLock { $0.recipients = recipients } }
}

extension ConsumerAttempt {
    /// Continues unless the caller's application has used its share of the space for schedules.
    func requireShareOfSchedules(then next: @escaping @Sendable () throws -> Void) throws {
        guard caller.isTenant else { return try next() }
        let snapshot: ConsumerSnapshot = replica.recentConsumers
        try caller.requireUnreservedSpace(in: snapshot)
        let limit: Int = snapshot.shareOfPrefix(below: ConsumerLimits.stateBytesWarning)
        let totalBytes: Int = snapshot.scheduleBytes
        // All schedules together are usually smaller than the share, so that nothing needs to be read.
        guard let prefix = caller.prefix, totalBytes >= limit else { return try next() }

        let check: @Sendable ([ExactText]) throws -> Void = { recipients in
            let ownBytes: Int = totalBytes * recipients.count { $0.hasPrefix(prefix) } / max(1, recipients.count)
            guard ownBytes >= limit else { return try next() }
            let detail: String =
                "The scheduled messages of the token's prefix have used their share of the state. "
                + "Cancel some, or wait until they are due."
            throw Problem(.stateFull, detail)
        }
        if let recipients = handler.scheduleSample.current() { return try check(recipients) }
        readSchedules {
            try snapshot.sampleScheduledRecipients(size: ScheduleSample.size, record: $0)
        } then: { recipients in
            handler.scheduleSample.renew(with: recipients)
            try check(recipients)
        }
    }
}
