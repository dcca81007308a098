import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemSharedAPI

/// Creates, inspects and removes hooks. The primary answers reads too, because it has the counts.
struct HookHandler: QueueRouteHandler {
    let queues: QueueContext

    func set(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let name = try call.name(of: Hook.kind)
        let change = try HookBody(body(of: call, for: .hook), of: call.setting(name)).update(
            in: replica.recentConsumers
        )
        try queues.begin(call, isRepeatable: true) { step in
            step.perform(change) { hook, copies in
                if hook.isNew { queues.activity.hooks.forget(name) }
                step.respond {
                    .resource(isNew: hook.isNew) { describe(hook.resource, to: &$0) }.stored(copies: copies)
                }
            }
        }
    }

    func remove(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let name = try call.name(of: Hook.kind)
        let change = call.caller.request(removingHook: name)
        try queues.begin(call) { step in
            step.perform(change) { _, copies in
                queues.activity.hooks.forget(name)
                step.respond { .noContent.stored(copies: copies) }
            }
        }
    }

    func show(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let name = try call.name(of: Hook.kind)
        try queues.serve(call) { step in
            let hook = try await Hook.visible(step.snapshotOnPrimary().state.hooks[name], to: call.caller)
            return .object { describe(hook, to: &$0) }
        }
    }

    func list(_ call: RoutedRequest) throws(Problem) {
        try call.caller.requireHookAccess()
        let listing = try ResourceListing(call, messages)
        let only = try call.query.one("only")
        if let only, only != "rejecting" { throw Query.invalid("only", only, "one of", ["rejecting"]) }
        try queues.serve(call) { step in
            let hooks = try await step.snapshotOnPrimary().state.hooks.all(after: listing.after)
            let matching = hooks.lazy.filter { only == nil || queues.activity.hooks[$0.name].isRejecting }
            return listing.page(of: matching) { json, page in json.add("hooks", objects: page) { describe($1, to: &$0) }
            }
        }
    }

    private func describe(_ hook: Hook, to json: inout [UInt8]) {
        json.add(hook, queues.activity.hooks[hook.name])
        guard let owner = hook.owner else { return }
        json.add(owner.creator)
        json.add("revoked", hook.isRevoked(by: replica.revocations.list))
    }
}

extension [UInt8] {
    mutating func add(_ hook: Hook) {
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
    }

    fileprivate mutating func add(_ hook: Hook, _ counts: HookActivity.Counts) {
        add(hook)
        add("accepted", counts.accepted)
        add("duplicates", counts.duplicates)
        add("rejected", counts.rejected)
        add("lastAccepted", counts.lastAccepted?.description)
        if let last = counts.lastRejection {
            add("lastRejection", ["time": last.time.description, "reason": last.reason])
        }
    }
}
