import TandemBroker
import TandemRaft
import TandemReplica

// Conditional sends. These steps follow the server's `ConditionCheck`, but read the oracle's copy of the applied log.
extension SimulatedReplica {
    /// Looks for a match without a read barrier, in an index that lags by a few entries.
    func check(_ condition: LastMessageCondition, of call: ClientCall) {
        guard node.role == .leader else { return refuseCondition(of: call) }
        let applied: UInt64 = broker.appliedIndex
        let indexed: UInt64 = applied - min(applied, call.number % 8)
        let end: UInt64 = min(applied, max(condition.lastID, indexed))
        let last: UInt64 = oracle.applied.lastMessage(to: condition.recipient, through: end)
        if last == condition.lastID { compare(condition, of: call, through: end) } else { awaitBarrier(for: call) }
    }

    private func refuseCondition(of call: ClientCall) {
        let primary: Int? = node.leader.flatMap { node.membership[$0] }.map { world.machine(of: $0.identity).number }
        answer(call, .notAccepted(primary: primary))
    }

    /// Reads the last message, and continues the send once a reader thread would have finished.
    func compare(_ condition: LastMessageCondition, of call: ClientCall, through index: UInt64) {
        let last: UInt64 = oracle.applied.lastMessage(to: condition.recipient, through: index)
        let basis = WriteBasis(recipient: ExactText(condition.recipient), through: index)
        call.verdict = last == condition.lastID ? .matches(basis) : .differs(lastID: last)
        // Some reads are slow enough to outlast a change of the primary.
        let isSlow: Bool = call.number.isMultiple(of: 29)
        let delay: Int = isSlow ? world.knobs.electionTimeout * 2 : Int(call.number * 617 % 2000) + 1
        let resume = machine.event(boot: boot) { $0.receive(.request { $0.proceed(with: call) }) }
        world.schedule(resume, in: .microseconds(delay))
    }

    private func proceed(with call: ClientCall) {
        // With a key, this may be the retry of a stored write.
        guard let last = call.verdict?.differingID, case .send(_, nil, _) = call.request else { return serve(call) }
        answer(call, .lastDiffers(lastID: last))
    }

    /// Repeats the read once the entry that has outdated it is applied.
    func readAgain(for call: ClientCall, after index: UInt64) {
        guard !call.isOver else { return answer(call, .notAccepted(primary: nil)) }
        world.statistics.conditionsOutdated += 1
        call.verdict = nil
        awaitApplied(index, for: call)
    }
}
