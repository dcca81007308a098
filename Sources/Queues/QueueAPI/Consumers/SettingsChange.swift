import TandemBroker
import TandemConsumers
import TandemSecurity
import TandemSharedAPI

/// The body of `PUT` or `PATCH /consumers/{name}`, including its `push`.
struct SettingsChange: Sendable {
    let start: ConsumerOperation.Position
    /// Whether a queue that it creates would start where a removed one has stopped.
    let mayContinueRemovedQueue: Bool
    private let name: ExactText
    private let isPatch: Bool
    private let caller: Caller
    private let push: PushPatch?
    private let patch: SettingsPatch
    private let omitted: OmittedFlags

    init(_ body: JSONFields, of name: ExactText, isPatch: Bool, by caller: Caller, pushOrigins: Set<PushOrigin>)
        throws(Problem)
    {
        // Check the scope first, because the error for a disallowed URL would reveal the node's configuration.
        if body["push"] != nil { try caller.require(.admin) }
        push = try body.object("push", names: PushPatch.names, ignoring: PushPatch.readOnlyNames)
            .map { fields throws(Problem) in try PushPatch(fields, isPatch: isPatch, origins: pushOrigins) }
        patch = try SettingsPatch(body)
        omitted = OmittedFlags(in: body)
        if isPatch { try body.refuseNullsForUnsetFields() }
        start = isPatch ? .after(0) : try body.initialPosition()
        mayContinueRemovedQueue = !isPatch && start == .after(0) && body["removeHandled"] != nil
        self.name = name
        self.isPatch = isPatch
        self.caller = caller
    }

    var mayChangeFilter: Bool { isPatch && patch.setsFilter }

    func applied(to current: ConsumerSettings?) throws(Problem) -> ConsumerSettings {
        var settings = ConsumerSettings()
        if isPatch {
            guard let current else { throw Problem(ConsumerError.noSuchConsumer) }
            try caller.requireConsume(name, with: current.filter)
            settings = current
        }
        if let push { settings.setPush(try push.applied(to: settings.push, keepingCredentialsOf: current?.push)) }
        settings = patch.applied(to: settings)
        if !isPatch, let current { omitted.restore(in: &settings, from: current) }
        return settings
    }
}
