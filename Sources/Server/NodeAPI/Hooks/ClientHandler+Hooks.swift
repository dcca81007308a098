import Coding
import Consumers
import HTTPAPI
import HTTPServer
import HTTPTypes
import Messaging
import Node

/// Creates, inspects and removes hooks. The primary answers reads too, because it has the counts.
extension ClientHandler {
    func setHook(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let name: ExactText = try call.name(of: "hook")
        let body = try HookBody(
            fields(of: call, HookBody.names, ignoring: HookBody.readOnlyNames, example: HookBody.example),
            name: name
        )
        try call.caller.requireDefinition(of: body.requested, in: replica.recentConsumers)
        let change = ConsumerRequest.hook(name) { current in
            if let current, !call.caller.mayManage(current) { throw Problem.noSuchHook }
            try call.checkPreconditions(of: "hook", exists: current != nil)
            return try body.hook(replacing: current, owner: call.caller.hookOwner)
        }
        try begin(call, isRepeatable: true) { [self] step in
            step.perform(change) { [self] result, copies in
                guard case .hook(let hook, let isNew) = result else { preconditionFailure("setting a hook returns it") }
                if isNew { activity.hooks.forget(name) }
                step.respond { [self] in
                    let json = [UInt8].object { describe(hook, to: &$0) }
                    return Response.json(text: json, status: isNew ? .created : .ok).stored(copies: copies)
                }
            }
        }
    }

    func removeHook(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        try MediaType.requireAcceptsJSON(call.exchange.request)
        let name: ExactText = try call.name(of: "hook")
        let change = ConsumerRequest.hook(name) { [caller = call.caller] current in
            guard let current, caller.mayManage(current) else { throw Problem.noSuchHook }
            return nil
        }
        try begin(call) { [activity] step in
            step.perform(change) { result, copies in
                activity.hooks.forget(name)
                step.respond(with: result, copies: copies)
            }
        }
    }

    func showHook(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let name: ExactText = try call.name(of: "hook")
        try readHooks(call) { [self] hooks in
            guard let hook = hooks[name], call.caller.mayManage(hook) else { throw Problem.noSuchHook }
            return .json(text: .object { describe(hook, to: &$0) })
        }
    }

    func listHooks(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let (prefix, after) = (ExactText(try call.query.one("prefix") ?? ""), try call.query.one("after") ?? "")
        let limit: Int = try pageLimit(call)
        let only: String? = try call.query.one("only")
        if let only, only != "rejecting" { throw Query.invalid("only", only, "one of", ["rejecting"]) }
        try readHooks(call) { [self] hooks in
            let matching = hooks.all(after: ExactText(after)).lazy.filter { [activity] in
                $0.name.hasPrefix(prefix) && call.caller.mayUse(name: $0.name) && call.caller.mayManage($0)
                    && (only == nil || activity.hooks[$0.name].isRejecting)
            }
            let found = Array(matching.prefix(limit + 1))
            let page = Array(found.prefix(limit))
            return call.page(after: page.last?.name.text ?? after, more: found.count > limit) {
                $0.add("hooks", objects: page) { describe($1, to: &$0) }
            }
        }
    }

    private func describe(_ hook: Hook, to json: inout [UInt8]) {
        json.add(hook, activity.hooks[hook.name])
        guard let owner = hook.owner else { return }
        json.add("creator", ["issuer": owner.creator.issuer, "subject": owner.creator.subject.text])
        json.add("revoked", owner.isRevoked(by: replica.revocations.list))
    }

    private func readHooks(_ call: RoutedRequest, _ render: @escaping @Sendable (HookTable) throws -> Response)
        throws(Problem)
    {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        try begin(call) { step in
            step.readOnPrimary { snapshot in
                let response: Response = try render(snapshot.state.hooks)
                step.respond { response }
            }
        }
    }
}

extension Problem {
    static let noSuchHook = Problem(.noSuchHook, "The hook does not exist. Create it with PUT /hooks/NAME.")
}

extension [UInt8] {
    fileprivate mutating func add(_ hook: Hook, _ counts: HookActivity.Counts) {
        add("name", hook.name.text)
        add("provider", hook.provider.name)
        add("sender", hook.sender.text)
        add("recipient", hook.recipient.text)
        add("headers", hook.headers)
        if case .hmac(let hmac) = hook.provider {
            add("signatureHeader", hmac.signatureHeader)
            add("encoding", hmac.isBase64 ? "base64" : "hex")
            add("prefix", hmac.prefix)
            add("idHeader", hmac.idHeader)
        }
        add("accepted", counts.accepted)
        add("duplicates", counts.duplicates)
        add("rejected", counts.rejected)
        add("lastAccepted", counts.lastAccepted?.description)
        if let last = counts.lastRejection {
            add("lastRejection", ["time": last.time.description, "reason": last.reason])
        }
    }
}
