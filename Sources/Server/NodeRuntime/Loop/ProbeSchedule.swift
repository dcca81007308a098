import Dispatch
import Synchronization

/// Decides when a backup probes the port of its primary, after a connection to it has closed.
///
/// A dying process can close its connections before its listening socket, so one probe is not enough. All closed
/// connections share one series of probes, which limits their rate while a live primary closes many.
final class ProbeSchedule: Sendable {
    typealias Work = @Sendable () -> Void

    static let probesPerSeries: Int = 6
    private static let intervalMilliseconds: Int = 20

    /// Nil while no series runs.
    private let probesLeft = Mutex<Int?>(nil)
    private let schedule: @Sendable (_ milliseconds: Int, @escaping Work) -> Void

    init(
        schedule: @escaping @Sendable (Int, @escaping Work) -> Void = { milliseconds, work in
            DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(milliseconds), execute: work)
        }
    ) {
        self.schedule = schedule
    }

    /// Starts a series of calls of `probe`, or extends the running series.
    func start(_ probe: @escaping Work) {
        let isRunning = probesLeft.withLock { exchange(&$0, with: Self.probesPerSeries) != nil }
        if !isRunning { schedule(0) { self.run(probe) } }
    }

    private func run(_ probe: @escaping Work) {
        let isDue = probesLeft.withLock { left in
            left = left.flatMap { $0 > 0 ? $0 - 1 : nil }
            return left != nil
        }
        guard isDue else { return }
        // Schedule the next probe first, because this one blocks if the closing socket drops its packet.
        schedule(Self.intervalMilliseconds) { self.run(probe) }
        probe()
    }
}
