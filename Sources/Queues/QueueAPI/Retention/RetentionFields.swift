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

    /// Takes the limits with these names from `values`.
    fileprivate func replacing(_ names: [String], from values: RetentionPolicy) -> RetentionPolicy {
        RetentionPolicy(
            maxAge: names.contains("maxAge") ? values.maxAge : maxAge,
            maxMessages: names.contains("maxMessages") ? values.maxMessages : maxMessages,
            maxBytes: names.contains("maxBytes") ? values.maxBytes : maxBytes
        )
    }
}

/// The body of `PUT /retention`. An omitted setting stays.
struct PolicyPatch: Sendable {
    let options: RetentionOptions
    private let limits: RetentionPolicy
    private let given: [String]

    init(_ fields: JSONFields) throws(Problem) {
        given = fields.names
        guard !given.isEmpty else {
            let removal = #"{"maxAge":null,"maxMessages":null,"maxBytes":null}"#
            throw Problem(.invalidBody, "The body names no setting. To remove all limits, send \(removal).")
        }
        limits = try RetentionPolicy(fields, bytesMin: RetentionPolicy.bytesMin)
        options = try RetentionOptions(fields)
    }

    func applied(to current: RetentionPolicy) -> RetentionPolicy { current.replacing(given, from: limits) }
}

extension RetentionOptions {
    static let fieldNames: [String] = ["eraseWithin", "whenFull", "keep"]

    /// A missing field changes nothing. Null restores the default.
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

/// Decides `PUT` and `PATCH /retention/rules/{name}`. Null restores a default.
struct RulePatch: Sendable {
    /// The rule that a `PUT` asks for. Nil for a `PATCH`.
    private(set) var requested: RetentionRule?
    private let request: SetRequest
    /// Has the default of each setting that is omitted or null.
    private var values: RetentionRule
    private let given: [String]
    private let hasScope: Bool
    private let setsPause: Bool

    init(_ fields: JSONFields, of request: SetRequest) throws(Problem) {
        let name = request.name
        if let rule = Draft.partyViolation(name.text) { throw .invalidField("name", "in the path \(rule)") }
        let prefix = try fields.string("recipientPrefix") == "" ? "" : fields.party("recipientPrefix")
        let recipient = try fields.party("recipient")
        guard recipient == nil || prefix == nil else {
            throw .invalidField("recipientPrefix", "can't be combined with recipient; give only one of them")
        }
        self.request = request
        given = fields.names
        setsPause = fields["paused"] != nil
        hasScope = recipient != nil || prefix != nil
        values = RetentionRule(name: name, recipient: recipient ?? prefix ?? "", isPrefix: prefix != nil)
        values.untilHandled = try fields.flag("untilHandled")
        values.isPaused = try fields.flag("paused")
        values.limits = try RetentionPolicy(fields, bytesMin: MessageRetention.Rule.bytesMin)
        let action: MessageRetention.WhenFull? = try fields.choice("whenFull")
        values.whenFull = action.map { $0 == .refuse ? .refuse : .drop }
        // Report an invalid body without asking the primary.
        if !request.isPatch { requested = try merged(into: nil) }
    }

    func applied(to current: RetentionRule?) throws(Problem) -> RetentionRule {
        if request.isPatch, current == nil { throw RetentionRule.missing }
        try request.checkPreconditions(on: current)
        var rule = try merged(into: request.isPatch ? current : nil)
        // A `PUT` ends a pause only if it says so.
        if !request.isPatch, !setsPause, let current { rule.isPaused = current.isPaused }
        return rule
    }

    /// - Parameter base: has the omitted settings. With nil, they get their defaults.
    private func merged(into base: RetentionRule?) throws(Problem) -> RetentionRule {
        var rule = values
        if let base {
            if !given.contains("untilHandled") { rule.untilHandled = base.untilHandled }
            rule.limits = base.limits.replacing(given, from: values.limits)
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
