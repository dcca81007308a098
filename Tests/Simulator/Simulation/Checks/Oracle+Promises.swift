import TandemRaft
import TandemReplica

// Checks the write-order contract: what a node must have on disk before it sends each message.
extension Oracle {
    func sending(_ request: RPCRequest, to peer: NodeID, by replica: SimulatedReplica) {
        let number = replica.machine.number
        if case .requestVote(let vote) = request, vote.isAsMember { return }
        if replica.machine.kind == .witness {
            violation(.witnessActs, "witness \(replica.machine.id) sends \(request)")
        }
        switch request {
        case .requestVote(let vote):
            let disk = records[number].storedHardState
            // A pre-vote names a term that the node has not entered yet.
            let needed = vote.isPreVote ? Term(vote.term.rawValue - 1) : vote.term
            let isVoteStored = vote.isPreVote || disk.term > vote.term || disk.vote == replica.machine.id
            if disk.term < needed || !isVoteStored {
                blame(replica, .promisedBeforeDisk, "asks for votes in term \(vote.term) with \(disk) on disk")
            }
        case .appendEntries(let append):
            checkLeader(of: append.term, number)
            for entry in append.entries where chains[entry.id] != entry.chain {
                blame(replica, .logMatching, "sends \(entry.id), which is not what was written")
            }
            if replica.core.peers.channels[peer]?.member.kind == .witness { checkSentToWitness(append, by: replica) }
        case .installSnapshot(let request): checkLeader(of: request.term, number)
        case .timeoutNow(let request):
            checkLeader(of: request.term, number)
            checkSuccessor(peer, of: replica)
        case .readIndex: break
        case .heartbeat(let heartbeat):
            checkLeader(of: heartbeat.term, number)
            if heartbeat.commit > committed.last, heartbeat.commit > replica.node.commit {
                blame(replica, .committedWithoutQuorum, "tells of commit \(heartbeat.commit)")
            }
        }
    }

    /// A witness must never be the only up-to-date node, because it has no messages and can't lead.
    private func checkSentToWitness(_ append: AppendEntries, by replica: SimulatedReplica) {
        guard let last = append.entries.last else { return }
        if append.entries.contains(where: { $0.kind.holdsClientData && !$0.payloadElsewhere }) {
            blame(replica, .witnessAhead, "sends the witness the payload of a command")
        }
        if !records[replica.machine.number].stored.holds(last.id) {
            blame(replica, .witnessAhead, "sends the witness \(last.id), which it has not on disk")
        }
    }

    /// Only the leader of a term sends leader RPCs in that term.
    private func checkLeader(of term: Term, _ number: Int) {
        if leaders[term] != number {
            violation(.oneLeaderATerm, "\(machines[number].id) sends as the leader of term \(term)")
        }
    }

    func sending(_ reply: RPCReply, to packet: Packet, by replica: SimulatedReplica) {
        let record = records[replica.machine.number]
        let id = replica.machine.id
        switch (reply, packet.request) {
        case (.requestVote(let reply), .requestVote(let request)):
            guard reply.granted, !reply.isPreVote else {
                return checkTerm(reply.isPreVote ? .zero : reply.term, record, id)
            }
            let candidate = packet.sender.id
            recordVote(of: replica, for: candidate, in: request.term)
            let disk = record.storedHardState
            if disk.term < request.term || (disk.term == request.term && disk.vote != candidate) {
                violation(.promisedBeforeDisk, "\(id) votes for \(candidate) in \(request.term) with \(disk) on disk")
            }
        case (.appendEntries(let reply), .appendEntries(let request)):
            checkTerm(reply.term, record, id)
            guard case .accepted(let match) = reply.outcome else { return }
            let proven = request.entries.last?.id ?? request.previous
            // A later leader may have replaced the entry in the same write. The entry was then never committed, because
            // that leader was elected without it.
            let isReplaced = reply.term < record.storedHardState.term
            let isHeld = match == .zero || isReplaced || record.stored.holds(proven)
            if match != proven.index || !isHeld {
                violation(
                    .promisedBeforeDisk,
                    "\(id) acknowledges \(match) of a request up to \(proven) with \(record.stored.last) on disk"
                )
            }
        case (.installSnapshot(let reply), .installSnapshot):
            checkTerm(reply.term, record, id)
            if reply.match > .zero, !record.stored.reaches(reply.match) {
                violation(.promisedBeforeDisk, "\(id) acknowledges a base at \(reply.match) before it is on disk")
            }
        case (.heartbeat, .heartbeat), (.timeoutNow, .timeoutNow), (.readIndex, .readIndex):
            checkTerm(reply.term, record, id)
        default:
            violation(.promisedBeforeDisk, "\(id) answers \(packet.request) with \(reply)")
        }
    }

    private func checkTerm(_ term: Term, _ record: MachineRecord, _ id: NodeID) {
        if term > record.storedHardState.term {
            violation(.promisedBeforeDisk, "\(id) speaks of term \(term) with \(record.storedHardState) on disk")
        }
    }
}
