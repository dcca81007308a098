import Messaging

/// A number of messages and their size, which includes their names and attributes.
struct Amount: AdditiveArithmetic, Hashable, Sendable {
    var messages = 0
    var bytes = 0

    static let zero = Amount()

    static func + (left: Self, right: Self) -> Self {
        Amount(messages: left.messages + right.messages, bytes: left.bytes + right.bytes)
    }

    static func - (left: Self, right: Self) -> Self {
        Amount(messages: left.messages - right.messages, bytes: left.bytes - right.bytes)
    }

    func exceeds(_ limits: RetentionPolicy) -> Bool {
        messages > (limits.maxMessages ?? .max) || bytes > (limits.maxBytes ?? .max)
    }
}

/// The stored messages of one recipient, or of a `Pool`.
struct Tally: Sendable {
    private var unhandled = Amount()
    private var handled = Amount()
    private var unclaimed = Amount()
    private var finished = Amount()
    private var scheduled = Amount()
    private var held = Amount()
    private var rejected = Amount()
    /// No counted message has a lower id.
    var firstID = UInt64.max
    /// The ledger's `version` when the amounts last changed.
    var version: UInt64 = 0

    var isEmpty: Bool { Standing.allCases.allSatisfy { self[$0] == .zero } }

    subscript(standing: Standing) -> Amount {
        get {
            switch standing {
            case .unhandled: unhandled
            case .handled: handled
            case .unclaimed: unclaimed
            case .finished: finished
            case .scheduled: scheduled
            case .held: held
            case .rejected: rejected
            }
        }
        set {
            switch standing {
            case .unhandled: unhandled = newValue
            case .handled: handled = newValue
            case .unclaimed: unclaimed = newValue
            case .finished: finished = newValue
            case .scheduled: scheduled = newValue
            case .held: held = newValue
            case .rejected: rejected = newValue
            }
        }
    }

    var stored: Amount { Standing.allCases.reduce(.zero) { $0 + self[$1] } }
    /// See `Standing.yieldsSpace`.
    var yielding: Amount { held + rejected }

    /// The messages that count towards the size limits of the recipient's rule. The yielding ones don't, so that they
    /// never cause a refusal or the removal of another message.
    func kept(under rule: RetentionRule?) -> Amount {
        unhandled + unclaimed + (rule?.removesHandled == true ? .zero : handled)
    }

    /// Whether compaction would remove a message, even without a size limit.
    func hasGarbage(under rule: RetentionRule?) -> Bool {
        finished.messages > 0 || (rule?.removesHandled == true && handled.messages > 0)
    }

    mutating func add(_ other: Tally) {
        for standing in Standing.allCases { self[standing] += other[standing] }
        firstID = min(firstID, other.firstID)
    }
}

/// Names the tallies that recipients share if they have none of their own. The policy and each rule have two: one for
/// the results of jobs, and one for the rest. A key begins with a control character, which no recipient has.
enum Pool {
    private static let resultsMark = Array(".results.".utf8.reversed())

    static func key(of recipient: ExactText, under rule: RetentionRule?) -> ExactText {
        ExactText((isResult(recipient) ? "\u{1}" : "\u{0}") + (rule?.name.text ?? ""))
    }

    static func isKey(_ key: ExactText) -> Bool { key.text.utf8.first ?? 0 <= 1 }

    static func ruleName(in key: ExactText) -> ExactText { ExactText(String(key.text.unicodeScalars.dropFirst())) }

    /// Whether the name has the form `QUEUE.results.ID`, which the client packages use for a single message.
    static func isResult(_ recipient: ExactText) -> Bool {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return recipient.text.utf8.reversed().drop { digits.contains($0) }.starts(with: resultsMark)
    }
}
