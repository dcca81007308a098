package import Messaging

/// Tells a dispatcher which jobs it must drop instead of leasing them.
package protocol LeaseLimits: AnyObject {
    /// Whether the message is beyond a limit of its retention rule.
    ///
    /// - Parameters:
    ///   - now: nil while the clock may be wrong.
    ///   - consumers: returns the state after all decisions so far.
    func excludes(_ message: Message, at now: Timestamp?, consumers: () -> ConsumerState) -> Bool
}
