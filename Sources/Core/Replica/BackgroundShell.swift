package import TandemRaft

/// The environment of a state machine that runs outside the replica's turns, on a real or simulated thread.
package protocol BackgroundShell: AnyObject {
    /// The monotonic clock.
    var now: Instant { get }

    /// Queues an input for the replica.
    func report(_ input: ReplicaInput)

    func log(_ level: LogLevel, _ text: String, _ details: [String: String])
}
