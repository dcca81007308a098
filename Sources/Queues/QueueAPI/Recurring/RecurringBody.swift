import TandemBroker
import TandemCoding
import TandemConsumers
import TandemCron
import TandemSharedAPI

/// The body of `PUT` or `PATCH /recurring/NAME`. A nil value keeps the current one.
struct RecurringBody: Sendable {
    /// What a request makes of a recurring message.
    struct Plan: Hashable, Sendable {
        var definition: Recurring.Definition
        var isPaused: Bool
        /// Whether the request only pauses or resumes, which leaves the creator as it is.
        var onlyPauses = false
    }

    let request: SetRequest
    private let draft: Draft?
    private let cron: CronExpression?
    private let zone: String?
    private let interval: Duration?
    private let isPaused: Bool?

    private static let missingTimetable = Problem.invalidField(
        "cron",
        #"is missing; give cron such as "30 2 * * *", or every such as "30s""#
    )
    private static let zoneWithoutCron = Problem.invalidField(
        "timeZone",
        "requires cron; an interval has no local time"
    )

    init(_ fields: JSONFields, of request: SetRequest, limits: MessageLimits) throws(Problem) {
        func isSet(_ name: String) -> Bool { !request.isPatch || fields.mentions(name) }
        let text = try fields.string("cron")
        let givenZone = try fields.string("timeZone")
        let every = try fields.duration("every", in: Timetable.intervals)
        if text != nil, every != nil { throw .invalidField("every", "can't be combined with cron; give one of them") }
        if text == nil, every == nil, isSet("cron") || isSet("every") { throw Self.missingTimetable }
        if every != nil, givenZone != nil { throw Self.zoneWithoutCron }
        self.request = request
        interval = every
        cron = try text.map { text throws(Problem) in try Self.expression(text) }
        // UTC needs no zone data, in any spelling.
        let isUTC = givenZone.map { $0.uppercased() == ZoneRules.utcName } ?? isSet("timeZone")
        zone = isUTC ? ZoneRules.utcName : givenZone
        draft = isSet("message") ? try Self.draft(in: fields, limits: limits) : nil
        // A `PUT` ends a pause only if it says so.
        let setsPause = request.isPatch ? fields.mentions("paused") : fields["paused"] != nil
        isPaused = setsPause ? try fields.flag("paused") : nil
        if let draft, let denial = request.caller.denial(of: draft, to: .recur) { throw denial }
    }

    /// Decides the request. The result depends only on the arguments.
    ///
    /// - Parameter isRevoked: whether the creator of `current` is revoked.
    func plan(for current: Recurring?, isRevoked: Bool) throws(Problem) -> Plan {
        let caller = request.caller
        // The response has the message, so one that the caller may not see is reported like a missing one.
        if request.isPatch, current?.isControlled(by: caller) != true { throw Recurring.missing }
        try caller.requireChange(of: request.name, from: current)
        try request.checkPreconditions(on: current)
        // A revocation replaces a pause, whether or not the primary has recorded it yet.
        let wasPaused = !isRevoked && current?.progress.state == .paused
        let isPaused = self.isPaused ?? wasPaused
        let changesDefinition = draft != nil || cron != nil || zone != nil || interval != nil
        if let current, !changesDefinition {
            return Plan(definition: current.definition, isPaused: isPaused, onlyPauses: true)
        }
        var definition = try self.definition(changing: current?.definition)
        definition.creator = current?.definition.creator
        // Clients without `PATCH` pause by sending the response of `GET` back. A creator may always renew its token.
        let setsOnlyPause = definition == current?.definition && (isPaused || wasPaused)
        if setsOnlyPause, !isRevoked, !caller.isSubject(of: definition.creator) {
            return Plan(definition: definition, isPaused: isPaused, onlyPauses: true)
        }
        definition.creator = caller.creator
        return Plan(definition: definition, isPaused: isPaused)
    }

    func definition(changing current: Recurring.Definition?) throws(Problem) -> Recurring.Definition {
        let timetable = try self.timetable(changing: current?.timetable)
        guard var definition = draft.map({ Recurring.Definition($0, timetable: timetable) }) ?? current else {
            throw Problem(ConsumerError.noSuchRecurring)
        }
        definition.timetable = timetable
        return definition
    }

    private func timetable(changing current: Timetable?) throws(Problem) -> Timetable {
        if let interval { return .every(interval) }
        if case .cron(let expression, let currentZone)? = current {
            return .cron(cron ?? expression, zone: zone ?? currentZone)
        }
        if let cron { return .cron(cron, zone: zone ?? ZoneRules.utcName) }
        guard let current else { throw Self.missingTimetable }
        guard zone == nil else { throw Self.zoneWithoutCron }
        return current
    }

    private static func expression(_ text: String) throws(Problem) -> CronExpression {
        do { return try CronExpression(text) } catch { throw .invalidField("cron", error.rule) }
    }

    private static func draft(in fields: JSONFields, limits: MessageLimits) throws(Problem) -> Draft {
        guard case .object(let source)? = fields["message"] else {
            throw .invalidField("message", "must be an object such as \(MessageFields.example)")
        }
        var limits = limits.cappingContent(at: RecurringLimits.contentBytesMax)
        limits.batchMax = 1
        let body = try MessageBody(nested: source, limits)
        guard !body.isScheduled else {
            throw .invalidField("deliver", "is not allowed in a recurring message; omit it")
        }
        return body.drafts()[0]
    }
}
