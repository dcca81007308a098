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

    /// Whether the limits leave no space for an older message.
    func fills(_ limits: RetentionPolicy) -> Bool {
        messages >= (limits.maxMessages ?? .max) || bytes >= (limits.maxBytes ?? .max)
    }
}

/// The stored messages of one recipient, of a `Pool` or of a `Subtotal`.
struct Tally: Sendable {
    /// Most tallies have only one category, which needs no array.
    private var sole = (amount: Amount.zero, category: RetentionCategory.unclaimed)
    /// Empty, or one for each `RetentionCategory`. It then replaces `sole`.
    private var amounts: [Amount] = []
    /// No counted message has a lower id.
    var firstID = UInt64.max
    /// The ledger's `version` when the amounts last changed.
    var version: UInt64 = 0

    var isEmpty: Bool { amounts.isEmpty && sole.amount == .zero }

    subscript(category: RetentionCategory) -> Amount {
        get {
            guard amounts.isEmpty else { return amounts[Int(category.rawValue)] }
            return sole.category == category ? sole.amount : .zero
        }
        set {
            guard newValue != self[category] else { return }
            if amounts.isEmpty, sole.category == category || sole.amount == .zero {
                sole = (newValue, category)
                return
            }
            if amounts.isEmpty { amounts = RetentionCategory.allCases.map { self[$0] } }
            amounts[Int(category.rawValue)] = newValue
            sole.amount = .zero
            if amounts.allSatisfy({ $0 == .zero }) { amounts = [] }
        }
    }

    var stored: Amount { amounts.reduce(sole.amount, +) }
    /// See `RetentionCategory.yieldsSpace`.
    var yielding: Amount { self[.held] + self[.rejected] }

    /// The messages that count towards the size limits of the recipient's rule. The yielding ones don't, so that they
    /// never cause a refusal or the removal of another message.
    func kept(under rule: RetentionRule?) -> Amount {
        self[.unhandled] + self[.unclaimed] + (rule?.removesHandled == true ? .zero : self[.handled])
    }

    /// Whether compaction would remove a message, even without a size limit.
    func hasGarbage(under rule: RetentionRule?) -> Bool {
        self[.finished].messages > 0 || (rule?.removesHandled == true && self[.handled].messages > 0)
    }

    mutating func add(_ other: Tally) {
        for category in RetentionCategory.allCases { self[category] += other[category] }
        firstID = min(firstID, other.firstID)
    }
}

/// Names the tallies that count some messages a second time. They omit the finished ones.
enum Subtotal: UInt8 {
    /// The unhandled jobs of a queue with a size limit, except those that a rule hides.
    case queue = 2
    /// See `LimitWindow`.
    case window = 3
    /// The window for the messages that yield their space.
    case yieldingWindow = 4

    static let windows = [window, yieldingWindow]

    static func isKey(_ key: ExactText) -> Bool { Self(rawValue: key.text.utf8.first ?? 0) != nil }

    func key(_ name: ExactText) -> ExactText { ExactText(String(UnicodeScalar(rawValue)) + name.text) }

    /// The part of a tally that takes space in a window of this kind.
    func amount(of tally: Tally, under rule: RetentionRule) -> Amount {
        tally.kept(under: rule) + (self == .yieldingWindow ? tally.yielding : .zero)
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

    /// Whether this is a pool for other recipients than results. These keys sort first.
    static func isOrdinaryKey(_ key: ExactText?) -> Bool { key?.text.utf8.first == 0 }

    static func ruleName(in key: ExactText) -> ExactText { ExactText(String(key.text.unicodeScalars.dropFirst())) }

    /// Whether the name has the form `QUEUE.results.ID`, which the client packages use for a single message.
    static func isResult(_ recipient: ExactText) -> Bool {
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        return recipient.text.utf8.reversed().drop { digits.contains($0) }.starts(with: resultsMark)
    }
}
