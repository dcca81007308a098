import TandemRaft
import TandemReplica
import TandemSimulatedDisk

// Operators who start new nodes and change the membership.
extension World {
    func begin(_ event: MemberEvent) {
        let members = prevailing.committed.membership
        switch event {
        case .join(let name, let id, let kind, let rejoin):
            let machine = machine(name)
            guard !machine.isInUse else { return }
            machine.id = id
            machine.kind = kind
            machine.isInUse = true
            machine.joining = JoinRequest(urls: ["http://cluster"], kind: kind, replacesSameName: rejoin)
            start(machine)
        case .remove(let id):
            guard let member = (id ?? leader?.id).flatMap({ members[$0] }) else { return }
            submit(MemberUpdate(member.id, member.incarnation, isRemoval: true))
        case .demote(let id):
            guard let member = members[id], member.kind == .voter else { return }
            submit(MemberUpdate(id, member.incarnation, kind: .learner))
        case .readdress(let id):
            guard let member = members[id] else { return }
            submit(MemberUpdate(id, member.incarnation, url: machine(of: member.identity).address), attempts: 5)
        }
    }

    /// Retries an update until the primary decides, the operator gives up, or the faults end.
    private func submit(_ update: MemberUpdate, attempts: Int = 100) {
        guard attempts > 0, core.isEmpty else { return }
        adminClient.send(update) { [unowned self] reply in
            switch reply {
            case .unreachable, .unavailable:
                schedule(.action { self.submit(update, attempts: attempts - 1) }, in: .milliseconds(20))
            // Some operators stop a node after removing it.
            case .member where update.isRemoval && core.isEmpty && adminClient.random.hits(permille: 500):
                guard let machine = machines.first(where: { $0.incarnation == update.incarnation }) else { return }
                resume(machine)
                crash(machine, power: .kept, operations: 100)
            case .member, .refused: break
            }
        }
    }
}
