import Messaging

/// The search for hooks whose owners are revoked.
struct HookSweep {
    /// The last name that was visited.
    var through: ExactText?
    /// The hooks whose revocations the next turn records.
    var revoked: [ExactText] = []
}

extension ConsumerDispatcher {
    private static let hooksPerSweep: Int = 100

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

    /// Visits the next few hooks, to notice each revocation long before it is pruned.
    func sweepHooks() {
        let visited = Array(state.hooks.all(after: hookSweep.through).prefix(Self.hooksPerSweep))
        hookSweep.through = visited.count == Self.hooksPerSweep ? visited.last?.name : nil
        hookSweep.revoked = visited.filter(hasUnrecordedRevocation).map(\.name)
    }

    /// A revocation that does not fit into this turn is found again by a later sweep.
    func recordRevokedHooks() {
        guard !hookSweep.revoked.isEmpty else { return }
        for name in hookSweep.revoked where !batch.isFull {
            guard var hook = state.hooks[name], hasUnrecordedRevocation(hook) else { continue }
            hook.owner?.wasRevoked = true
            // A record that does not fit on the disk would fail the other decisions of its batch.
            if environment.hasSpace(batch.byteCount + 2 * hook.encodedSize, true) { write(.defineHook(hook)) }
        }
        hookSweep.revoked = []
    }

    private func hasUnrecordedRevocation(_ hook: Hook) -> Bool {
        hook.owner.map { !$0.wasRevoked && environment.recurring.isRevoked($0.creator) } ?? false
    }
}
