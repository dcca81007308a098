package import TandemBroker

/// Tells a dispatcher which jobs it must drop instead of leasing them.
///
/// A retention rule can limit the messages that are kept. A job beyond such a limit stays in the log until compaction
/// removes it, but no worker may get it. `RuleLimits` implements this, in a module that depends on this one.
package protocol LeaseLimits: AnyObject {
    /// Whether the message is beyond a limit of its retention rule.
    ///
    /// - Parameters:
    ///   - now: nil while the clock may be wrong.
    ///   - consumers: returns the state after all decisions so far.
    func excludes(_ message: Message, at now: Timestamp?, consumers: () -> ConsumerState) -> Bool
}
