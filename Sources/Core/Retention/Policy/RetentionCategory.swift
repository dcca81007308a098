/// Why a message is stored. The raw values are saved in the usage file.
package enum RetentionCategory: UInt8, CaseIterable, Sendable {
    /// A `keep` consumer has not handled the message.
    case unhandled = 0
    /// All `keep` consumers that match the message have handled it, or a queue with `removeHandled` did so under
    /// a former filter.
    case handled = 1
    /// No `keep` consumer matches the message.
    case unclaimed = 2
    /// The message was deleted, has expired, or has passed `maxAge` or `removeHandled`. It only awaits compaction.
    case finished = 3
    /// The message is not due yet.
    case scheduled = 4
    /// The message would be removed as handled, but a consumer without `keep` has not handled it.
    case held = 5
    /// The recipient has a queue with `removeHandled`, but no queue's filter matches the message. It stays only because
    /// the recipient also has a quota with `untilHandled`.
    case rejected = 6

    /// Whether the message uses only the space that others leave: under a size limit, it never displaces them.
    package var isExpendable: Bool { self == .held || self == .rejected }
}
