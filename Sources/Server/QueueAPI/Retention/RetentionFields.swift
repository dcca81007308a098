import TandemAPI
import TandemBroker
import TandemSharedAPI

// Parses the bodies of `PUT /retention`, and of `PUT` and `PATCH /retention/rules/{name}`.

extension RetentionPolicy {
    static let fieldNames: [String] = ["maxAge", "maxMessages", "maxBytes"]

    /// A missing or null field means no limit.
    init(_ fields: JSONFields, bytesMin: UInt64) throws(Problem) {
        self.init(
            maxAge: try fields.milliseconds("maxAge", atLeast: Self.ageMin),
            maxMessages: try fields.number("maxMessages", in: 1...Int.max).map { UInt64($0) },
            maxBytes: try fields.bytes("maxBytes", atLeast: bytesMin)
        )
    }
}

extension RetentionOptions {
    static let fieldNames: [String] = ["eraseWithin", "whenFull", "keep"]

    /// A missing field changes nothing, because released clients don't know it. Null restores the default.
    init(_ fields: JSONFields) throws(Problem) {
        let time = try fields.milliseconds("eraseWithin", atLeast: Self.eraseWithinMin)
        let whenFull: MessageRetention.WhenFull? = try fields.choice("whenFull")
        let keep: MessageRetention.Keep? = try fields.choice("keep")
        self.init()
        if fields.mentions("eraseWithin") { eraseWithin = time ?? 0 }
        if fields.mentions("whenFull") { refusesWhenFull = whenFull != .drop }
        if fields.mentions("keep") { keepsPerMessage = keep != .log }
    }
}

/// The settings of a rule that a request gives. Null restores a default.
struct RulePatch: Sendable {
    static let fieldNames: [String] =
        ["recipient", "recipientPrefix", "untilHandled"] + RetentionPolicy.fieldNames + ["whenFull", "paused"]
    /// They are ignored, so that a client can send the response of `GET` back.
    static let readOnlyNames: [String] = ["name", "state"]

    /// Has the default of each setting that is omitted or null.
    private var values: RetentionRule
    private let given: [String]
    private let hasScope: Bool

    init(name: ExactText, _ fields: JSONFields) throws(Problem) {
        if let rule = Draft.partyViolation(name.text) { throw .invalidField("name", "in the path \(rule)") }
        let prefix = try fields.string("recipientPrefix") == "" ? "" : fields.party("recipientPrefix")
        let recipient = try fields.party("recipient")
        guard recipient == nil || prefix == nil else {
            throw .invalidField("recipientPrefix", "can't be combined with recipient; give only one of them")
        }
        given = fields.names
        hasScope = recipient != nil || prefix != nil
        values = RetentionRule(name: name, recipient: recipient ?? prefix ?? "", isPrefix: prefix != nil)
        values.untilHandled = try fields.flag("untilHandled")
        values.isPaused = try fields.flag("paused")
        values.limits = try RetentionPolicy(fields, bytesMin: MessageRetention.Rule.bytesMin)
        let action: MessageRetention.WhenFull? = try fields.choice("whenFull")
        values.whenFull = action.map { $0 == .refuse ? .refuse : .drop }
    }

    /// - Parameter base: has the omitted settings. With nil, they get their defaults.
    func applied(to base: RetentionRule?) throws(Problem) -> RetentionRule {
        var rule = values
        if let base {
            if !given.contains("untilHandled") { rule.untilHandled = base.untilHandled }
            if !given.contains("maxAge") { rule.limits.maxAge = base.limits.maxAge }
            if !given.contains("maxMessages") { rule.limits.maxMessages = base.limits.maxMessages }
            if !given.contains("maxBytes") { rule.limits.maxBytes = base.limits.maxBytes }
            if !given.contains("whenFull") { rule.whenFull = base.whenFull }
            if !given.contains("paused") { rule.isPaused = base.isPaused }
        }
        if !hasScope {
            guard let base, !given.contains(base.scopeField) else {
                let advice = "is missing; give it or recipientPrefix, where \"\" matches all recipients"
                throw .invalidField("recipient", advice)
            }
            rule.recipient = base.recipient
            rule.isPrefix = base.isPrefix
        }
        guard rule.whenFull == nil || rule.limits.maxMessages != nil || rule.limits.maxBytes != nil else {
            throw .invalidField("whenFull", "has no effect without a size limit; add maxMessages or maxBytes")
        }
        return rule
    }
}

extension RetentionRule {
    /// The field that has `recipient` in JSON.
    var scopeField: String { isPrefix ? "recipientPrefix" : "recipient" }
}

extension JSONFields {
    fileprivate func milliseconds(_ name: String, atLeast least: Duration) throws(Problem) -> UInt64? {
        let expected = "a duration such as \"7d\" or \"1h30m\", from \"\(least.shortForm)\" to \"3650d\""
        return try value(name, expected) { value in
            guard let time = value.text.flatMap({ Duration(shortForm: $0) }), time >= least else { return nil }
            return UInt64(time / .milliseconds(1))
        }
    }

    fileprivate func choice<Choice: RawRepresentable<String> & CaseIterable>(_ name: String) throws(Problem) -> Choice?
    {
        let expected = Choice.allCases.map { "\"\($0.rawValue)\"" }.joined(separator: " or ")
        return try value(name, expected) { $0.text.flatMap { Choice(rawValue: $0) } }
    }
}
