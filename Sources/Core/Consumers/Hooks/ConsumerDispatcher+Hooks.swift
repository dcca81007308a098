import Messaging

extension ConsumerDispatcher {
    func decide(hook name: ExactText, _ update: (Hook?) throws -> Hook?) throws(ConsumerError) -> ConsumerResult {
        let previous: Hook? = state.hooks[name]
        let updated: Hook?
        do { updated = try update(previous) } catch { throw .updateRejected(UpdateRejection(error)) }
        guard let hook = updated else {
            if previous != nil { write(.removeHook(name)) }
            return .done
        }
        guard hook != previous else { return .hook(hook, isNew: false) }
        guard previous != nil || state.hooks.count < Hook.countMax else {
            throw .invalid(field: "name", rule: "exceeds the limit of \(Hook.countMax) hooks; remove one")
        }
        let growth: Int = hook.encodedSize - (previous?.encodedSize ?? 0)
        if growth > 0 { try requireStateSpace(growth) }
        write(.defineHook(hook))
        return .hook(hook, isNew: previous == nil)
    }
}
