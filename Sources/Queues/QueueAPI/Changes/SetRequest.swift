import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemSharedAPI

/// A `PUT` or `PATCH` of a resource, whether it has reached its route or is part of a list of changes.
///
/// Both pass it, with its body, to the one type that decides the resource's changes: `SettingsChange`, `PolicyPatch`,
/// `RulePatch`, `HookBody` or `RecurringBody`. Put a new check there, so that a preview makes it too.
struct SetRequest: Sendable {
    let name: ExactText
    let isPatch: Bool
    let caller: Caller
    /// Has the preconditions. Nil in a list, which has `expected` instead.
    var call: RoutedRequest?

    /// Evaluates `If-Match: *` and `If-None-Match: *`. Call it atomically with the change.
    func checkPreconditions<Resource: NamedResource>(on stored: Resource?) throws(Problem) {
        try call?.checkPreconditions(of: Resource.kind, exists: stored != nil)
    }
}

extension RoutedRequest {
    fileprivate var isPatch: Bool { exchange.request.method == .patch }

    func setting(_ name: ExactText) -> SetRequest {
        SetRequest(name: name, isPatch: isPatch, caller: caller, call: self)
    }
}

extension QueueRouteHandler {
    func body(of call: RoutedRequest, for kind: ResourceKind) throws(Problem) -> JSONFields {
        let example = call.isPatch ? SettingsPatch.patchExample : kind.example
        return try messages.fields(of: call, kind.fieldNames, ignoring: kind.readOnlyNames, example: example)
    }
}
