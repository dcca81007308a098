import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemStorage

// Reports everything that a process does to its oracle.
extension SimulatedReplica: ReplicaObserver {
    func stepped(with event: RaftEvent, from role: RaftElection.Role) {
        world.statistics.steps += 1
        if case .transferLeadership = event { world.recordTransfer() }
        if case .request(.timeoutNow(let request), _, _, _) = event { world.recordHandOver(in: request.term) }
        if node.role == .leader { world.timeBounds.recordStep(ofPrimary: self) }
        world.follow(self)
        oracle.stepped(self)
        if role == .follower, node.role != .follower { oracle.campaigned(self) }
    }

    func willProcess(_ ready: Ready) {
        // Report the write first, because the outgoing RPCs refer to its entries.
        if let persist = ready.persist {
            oracle.handedOut(persist, by: self)
            if world.knobs.workers > 0 { world.timeBounds.record(persist.entries, at: world.now) }
            if node.role == .leader, let first = persist.entries.first, first.kind == .command {
                world.statistics.leasedEarly += persist.entries.flatMap(\.leasedIDs).count {
                    $0 >= first.index.rawValue
                }
            }
        }
        oracle.recordCommit(by: self)
        let line = world.oracle(of: machine, in: node.epoch)
        for case .requestFromLog(_, _, let through, let peer) in ready.announcements {
            if isWitness(peer) { line.sendingToWitness(through: through, by: self) }
        }
        if let committed = ready.committed { oracle.handedOut(committed, by: self) }
    }

    func sends(_ request: RPCRequest, to peer: NodeID, in epoch: Epoch, isFromDisk: Bool) {
        let line = world.oracle(of: machine, in: epoch)
        line.sending(request, to: peer, by: self)
        guard !isFromDisk, isWitness(peer), case .appendEntries(let append) = request,
            let last = append.entries.last?.index
        else { return }
        line.sendingToWitness(through: last, by: self)
    }

    private func isWitness(_ peer: NodeID) -> Bool { node.membership[peer]?.kind == .witness }

    func applied(_ entry: Entry) {
        if entry.kind == .record, node.role == .leader {
            world.trace("\(machine.id) applies \(describe(record: entry))")
        }
        oracle.applied(entry, by: self)
    }

    private func describe(record entry: Entry) -> String {
        let record = try? ConsumerRecord(body: RecordPayload.body(of: entry.payload))
        return "\(entry.id): \(record?.changes ?? [])"
    }

    func accepts(_ sender: MemberIdentity, _ boots: BootHistory, isReply: Bool) {
        world.oracle.heard(sender, boots, by: self, isReply: isReply)
    }

    func foundOutdated() {
        machine.isReportedOutdated = true
        oracle.checkExitAsOutdated(self)
    }

    func restoredSnapshot() {
        lastTrim = broker.appliedIndex
        oracle.checkState(of: self)
    }
}
