import Synchronization
import TandemBroker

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
