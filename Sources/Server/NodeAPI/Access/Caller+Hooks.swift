import Consumers
import HTTPAPI
import Messaging
import Security

/// The scopes for hooks. A hook lets anyone with its secret write, so an application's ordinary users can't have one.
extension Caller {
    /// The share of each confined application.
    private static let confinedHooksMax: Int = Hook.countMax / 10

    func requireHookAccess() throws(Problem) {
        if prefix != nil, hasWithinPrefix(.send(nil)), hasWithinPrefix(.receive(nil)) { return }
        guard has(.admin) else { throw .scopeMissing(.admin, hint: " A confined token needs send and receive.") }
    }

    /// Whether the caller may see and change a stored hook. An administrator may have pointed it outside the prefix.
    func mayManage(_ hook: Hook) -> Bool { prefix == nil || denial(ofMessagesFrom: hook) == nil }

    private func denial(ofMessagesFrom hook: Hook) -> Problem? {
        denial(of: Draft(sender: hook.sender.text, recipient: hook.recipient.text, content: ""))
    }

    /// - Parameter hooks: a recent state. Concurrent requests can exceed the share by their number.
    func requireDefinition(of hook: Hook, among hooks: HookTable) throws(Problem) {
        guard let prefix else { return }
        if let denial = denial(ofMessagesFrom: hook) { throw denial }
        guard hooks[hook.name] == nil else { return }
        let count: Int = hooks.all(after: prefix).prefix(while: { $0.name.hasPrefix(prefix) }).count
        guard count < Self.confinedHooksMax else {
            throw Problem(.stateFull, "An application is limited to \(Self.confinedHooksMax) hooks. Remove one.")
        }
    }
}
