import TandemAPI
package import TandemBroker
import TandemConsumers
package import TandemSharedAPI

/// What the API configures with a `PUT`. It lets `tandem apply` check a body with the handlers' own parsers.
package enum ResourceKind: CaseIterable, Sendable {
    case consumer, policy, rule, hook, recurring

    /// The fields that a `PUT` accepts.
    package var fieldNames: [String] {
        switch self {
        case .consumer: SettingsPatch.fieldNames
        case .policy: RetentionPolicy.fieldNames + RetentionOptions.fieldNames
        case .rule:
            ["recipient", "recipientPrefix", "untilHandled"] + RetentionPolicy.fieldNames + ["whenFull", "paused"]
        case .hook: HookBody.names
        case .recurring: ["cron", "timeZone", "every", "paused", "message"]
        }
    }

    /// The other fields of a `GET`. They are ignored, so that its response is a valid body.
    var readOnlyNames: [String] {
        switch self {
        case .consumer: SettingsPatch.readOnlyNames
        case .policy: []
        case .rule: ["name", "state"]
        case .hook:
            ["name", "accepted", "duplicates", "rejected", "lastAccepted", "lastRejection", "creator", "revoked"]
        case .recurring: ["name", "state", "next", "last", "creator"]
        }
    }

    /// A valid body of a `PUT`.
    var example: String {
        switch self {
        case .consumer: SettingsPatch.example
        case .policy: #"{"maxAge":"7d","maxMessages":1000000,"maxBytes":20000000000}"#
        case .rule: #"{"recipientPrefix":"jobs.","untilHandled":true}"#
        case .hook: #"{"recipient":"deploys","provider":"github","secrets":["…"]}"#
        case .recurring: #"{"cron":"30 2 * * *","message":\#(MessageFields.example)}"#
        }
    }

    package var path: String {
        switch self {
        case .consumer: "/consumers"
        case .policy: "/retention"
        case .rule: "/retention/rules"
        case .hook: "/hooks"
        case .recurring: "/recurring"
        }
    }

    /// The fields of a response that define the resource. The others describe its operation.
    package var definitionNames: [String] {
        fieldNames.filter { !Self.stateNames.contains($0) } + (self == .consumer ? ["draining"] : [])
    }

    /// The fields of a `PUT` that describe a cluster's operation, not its set-up.
    package static let stateNames: [String] = ["after", "paused"]
    package static let changesMax: Int = SetupTransaction.changesMax
    package static let pushFieldNames: [String] = PushPatch.names
    /// The largest value of a consumer's `removeHandled`.
    package static let removeHandledMax: String = ConsumerLimits.removeHandledMax.shortForm

    /// Makes the checks that need no cluster, and returns the settings as a `GET` would show them after the `PUT`.
    ///
    /// - Parameter keepsSecrets: whether secrets are already stored, so that the body needs none.
    package func settings(of body: [UInt8], name: String, keepsSecrets: Bool) throws(Problem) -> [UInt8] {
        if self != .policy, let rule = Draft.partyViolation(name) {
            throw Problem(.invalidParameter, "The name \(rule).")
        }
        let request = SetRequest(name: ExactText(name), isPatch: false, caller: .unrestricted)
        let fields = try JSONFields(body: body, names: fieldNames, example: "{}")
        switch self {
        case .consumer: return try Self.consumerSettings(request.name, fields, keepsSecrets: keepsSecrets)
        case .policy:
            var options = RetentionOptions()
            options.apply(try RetentionOptions(fields))
            let policy = try RetentionPolicy(fields, bytesMin: RetentionPolicy.bytesMin)
            return JSONText.bytes(of: MessageRetention(policy, options, keepHoldsLog: false))
        case .rule:
            return JSONText.bytes(of: MessageRetention.Rule(try RulePatch(fields, of: request).applied(to: nil)))
        case .hook:
            let body = try HookBody(fields, of: request)
            let omitsSecrets = keepsSecrets && body.requested.secrets.isEmpty
            let hook = omitsSecrets ? body.requested : try body.hook(replacing: nil, owner: nil)
            return .object { $0.add(hook) }
        case .recurring: return try Self.recurringSettings(request, fields)
        }
    }

    /// Parses a body that has only the fields of a consumer's filter.
    package static func filter(of body: [UInt8]) throws(Problem) -> MessageFilter {
        let fields = try JSONFields(body: body, names: SettingsPatch.filterNames, example: "{}")
        return try SettingsPatch(fields).applied(to: ConsumerSettings()).filter
    }

    private static func consumerSettings(_ name: ExactText, _ fields: JSONFields, keepsSecrets: Bool) throws(Problem)
        -> [UInt8]
    {
        var settings = ConsumerSettings()
        if let push = try fields.object("push", names: PushPatch.names) {
            // Only the nodes know which origins they allow.
            let patch = try PushPatch(push, isPatch: false, origins: nil)
            let stored = keepsSecrets ? ConsumerSettings.Push(url: "", secrets: ["stored"]) : nil
            settings.setPush(try patch.applied(to: nil, keepingCredentialsOf: stored))
        }
        settings = try SettingsPatch(fields).applied(to: settings)
        do { try settings.validate() } catch { throw Problem(error) }
        return .object { json in
            json.add(settings, of: name)
            if let push = settings.push { json.add(push, nil, isAdmin: true) }
        }
    }

    private static func recurringSettings(_ request: SetRequest, _ fields: JSONFields) throws(Problem) -> [UInt8] {
        // A file is checked without a node, whose own limits apply later.
        let limits = MessageLimits(batchMax: .max, contentBytesMax: .max)
        let body = try RecurringBody(fields, of: request, limits: limits)
        var definition = try body.definition(changing: nil)
        _ = try RecurringUpdate.loadZone(of: &definition.timetable)
        do { try RecurringRequest(request.name, .set(definition)).validate() } catch { throw Problem(error) }
        return definition.json
    }
}
