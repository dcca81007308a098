import TandemBroker

/// Says which messages a `Tally` counts. The ledger relies on the order of the cases to find all pools at once.
enum TallyKey: Comparable, Hashable, Sendable {
    /// The recipients under this rule that have no tally of their own. The empty `policyName` stands for the policy.
    case pool(rule: ExactText)
    /// The same for the recipients of job results (`QUEUE.results.ID`), which are many and short-lived.
    case resultPool(rule: ExactText)
    /// The unhandled jobs of a queue with a size limit, except the finished ones and those that a rule hides.
    case queue(ExactText)
    /// The messages in a `LimitWindow`.
    case window(WindowKey)
    /// All messages of one recipient.
    case recipient(ExactText)

    /// The pool for a recipient that has no tally of its own.
    static func pool(of recipient: ExactText, under rule: RetentionRule?) -> TallyKey {
        let name = rule?.name ?? .policyName
        return recipient.isJobResult ? .resultPool(rule: name) : .pool(rule: name)
    }

    var isPool: Bool {
        switch self {
        case .pool, .resultPool: true
        case .queue, .window, .recipient: false
        }
    }

    /// Whether the tally counts messages that are also in that of a recipient or a pool.
    var isSecondary: Bool {
        switch self {
        case .queue, .window: true
        case .pool, .resultPool, .recipient: false
        }
    }

    /// The recipient, if this is the key of its own tally.
    var ownRecipient: ExactText? { if case .recipient(let name) = self { name } else { nil } }
}

/// Names one of a recipient's two possible `LimitWindow`s: with or without its expendable messages.
struct WindowKey: Comparable, Hashable, Sendable {
    let kind: WindowKind
    let recipient: ExactText

    static func < (left: Self, right: Self) -> Bool { (left.kind, left.recipient) < (right.kind, right.recipient) }
}
