import TandemBroker
import TandemCoding
import TandemConsumers
import TandemSharedAPI

extension ConsumerSettings {
    private static let supported: Set<String> = [
        "recipient", "lease", "attempts", "backoff", "maxLeased", "paused", "deadTo", "labels", "keep",
        "removeHandled",
    ]
    private static let deadToAdvice: String = "NAME.dead is too long, or is the queue's recipient, so set deadTo."

    /// Applies the body of a `PUT` or a `PATCH`, and rejects what NATS can't guarantee.
    ///
    /// - Parameters:
    ///   - current: the settings that a `PATCH` changes or a `PUT` replaces.
    ///   - retriesForever: whether attempts are unlimited if the body has neither `attempts` nor `deadTo`.
    init(_ body: JSONFields, of name: ExactText, current: ConsumerSettings?, isPatch: Bool, retriesForever: Bool)
        throws(Problem)
    {
        if isPatch { try body.refuseNullsForUnsetFields() }
        let base = isPatch ? current : nil
        self = try SettingsPatch(body).applied(to: base ?? ConsumerSettings())
        if !isPatch, let current { OmittedFlags(in: body).restore(in: &self, from: current) }
        // NATS counts messages that wait for a retry as leased, so a low default would let failing jobs stop a queue.
        if body["maxLeased"] == nil, base == nil || body.mentions("maxLeased") { maxLeased = ConsumerLimits.openMax }
        let hasDefaultAttempts = base == nil && deadTo == nil && body["attempts"] == nil
        if hasDefaultAttempts, retriesForever || defaultDeadTo(of: name) == nil { attempts = 0 }
        // Dead letters go only to a stored `deadTo`, so store the default too.
        if deadTo == nil, attempts > 0 { deadTo = defaultDeadTo(of: name) }
        // A flag may be false, because the response to a `GET` has them all.
        for field in Self.table.map(\.name) where !Self.supported.contains(field) {
            guard let value = body[field], value != .boolean(false) else { continue }
            throw .notOnThisEngine("The setting \(field)", .init(field: field))
        }
        guard recipient != nil else {
            throw .notOnThisEngine("A consumer of all recipients", .init(field: "recipient"), advice: "Set recipient.")
        }
        guard lease > .zero else { throw .notOnThisEngine("A lease of 0s", .init(field: "lease")) }
        guard attempts == 0 || deadTo != nil else {
            throw .notOnThisEngine("attempts without deadTo", .init(field: "attempts"), advice: Self.deadToAdvice)
        }
    }

    /// The recipient that replaces a cluster's list of dead letters; nil if the name does not allow one.
    func defaultDeadTo(of name: ExactText) -> ExactText? {
        let dead = ExactText(name.text + GatewayLayout.deadLetterSuffix)
        return dead != recipient && Draft.partyViolation(dead.text) == nil ? dead : nil
    }

    /// The settings as a cluster would have them. They decide which scopes a caller needs.
    func withoutDefaultDeadTo(of name: ExactText) -> ConsumerSettings {
        var settings = self
        if deadTo == defaultDeadTo(of: name) { settings.deadTo = nil }
        return settings
    }

    func deadLetterRecipient(of name: ExactText) throws(Problem) -> ExactText {
        if let recipient = deadTo ?? defaultDeadTo(of: name) { return recipient }
        throw .notOnThisEngine("dead without deadTo", .init(field: "dead"), advice: Self.deadToAdvice)
    }

    /// Whether no further attempt may follow this one.
    func isLast(attempt: Int) -> Bool { attempts > 0 && attempt >= attempts }

    /// The delay after a failed attempt, with up to 20 % of jitter.
    func backoff(after attempt: Int) -> Duration {
        (backoff.prefix(attempt).last ?? .zero) * Int.random(in: 1000...1200) / 1000
    }
}
