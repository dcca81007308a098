import TandemRaft
import TandemReplica
import TandemStorage

// The network: requests and replies may be delayed, lost, duplicated or refused.
extension World {
    /// The machine that faults refer to by this name.
    func machine(_ name: NodeID) -> Machine {
        guard let found = machines.first(where: { $0.name == name }) else { preconditionFailure("no machine \(name)") }
        return found
    }

    func send(_ message: OutboundRPC, from replica: SimulatedReplica) {
        let line = machine(of: message.receiver).number
        packets += 1
        let packet = Packet(
            number: packets,
            from: replica,
            to: machine(at: message.url)?.number ?? line,
            line: line,
            message,
            sent: replica.machine.clock.wallMicroseconds(at: now)
        )
        links[packet.from][line][packet.lane].packets.append((packet, now))
        mix(1, packet)
        trace("\(machines[packet.from].id) > \(machines[packet.to].id) #\(packet.number) \(packet.request)")
        arm(from: packet.from, to: line, packet.lane)
        if let limit = replica.machine.requestBytesMax, packet.contentBytes > limit { return }
        travel(from: packet.from, to: packet.to, .step(machine: packet.to) { self.arrive(packet) })
    }

    /// Schedules the arrival of a message, which may be lost or duplicated.
    func travel(from: Int, to: Int, _ arrival: SimulationEvent) {
        guard !links[from][to].isCut else { return }
        if links[from][to].random.hits(permille: knobs.lossPermille) {
            statistics.messagesLost += 1
            return
        }
        schedule(arrival, in: delay(from, to))
        if links[from][to].random.hits(permille: knobs.duplicatePermille) {
            statistics.messagesDuplicated += 1
            schedule(arrival, in: delay(from, to))
        }
        if links[from][to].random.hits(permille: knobs.echoPermille) {
            statistics.messagesEchoed += 1
            schedule(arrival, in: .microseconds(links[from][to].random.next(in: knobs.delayMax...knobs.echoMax)))
        }
    }

    private func delay(_ from: Int, _ to: Int) -> Duration {
        let isLong = links[from][to].random.hits(permille: knobs.delaySpikePermille)
        let most = isLong ? knobs.delaySpikeMax : knobs.delayMax
        return .microseconds(links[from][to].random.next(in: knobs.delayMin...max(knobs.delayMin, most)))
    }

    private func arrive(_ packet: Packet) {
        guard !links[packet.from][packet.to].isCut else { return }
        let receiver = machines[packet.to]
        mix(2, packet)
        // No machine has that address, or the machine has moved since.
        guard receiver.address == packet.message.url else { return answer(packet, .refused) }
        if let replica = receiver.replica, receiver.identity == packet.message.receiver {
            return replica.receive(.replica(.inboundRPC(request(packet, to: replica))))
        }
        if receiver.isOff { return }
        if let process = receiver.process, process.directory.identity.cluster == nil {
            process.lifecycle.recordRPC(of: packet.cluster, from: packet.sender.id, to: packet.message.receiver)
            return answer(packet, .notReady("no cluster yet"))
        }
        let isServed = receiver.isWiped || receiver.process != nil
        answer(packet, isServed ? .unserved("nobody of this name takes part here") : .refused)
    }

    private func request(_ packet: Packet, to replica: SimulatedReplica) -> InboundRPC {
        let message = packet.message
        let received = replica.machine.clock.wallMicroseconds(at: now)
        return InboundRPC(
            request: message.request,
            from: packet.sender,
            boots: packet.boots,
            recordedBoot: message.known,
            epoch: message.epoch,
            hlc: message.hlc,
            clock: message.clock,
            url: message.clock == nil ? nil : packet.senderURL,
            addresses: message.addresses,
            respond: replica.expectReply(to: packet, received: received)
        )
    }

    func respond(_ reply: RPCDisposition, to packet: Packet, by replica: SimulatedReplica, received: Int64) {
        switch reply {
        case .foreign(let reason): answer(packet, .unserved(reason))
        case .unavailable(let reason): answer(packet, .notReady(reason))
        case .answer(let content):
            if case .reply(let reply) = content.content {
                oracle(of: replica.machine, in: content.epoch).sending(reply, to: packet, by: replica)
            }
            let replied = PacketReply(
                answer: content,
                from: replica.machine.identity,
                boots: replica.directory.recovered.boots,
                reads: replica.machine.reads,
                received: received,
                answered: replica.machine.clock.wallMicroseconds(at: now)
            )
            answer(packet, .replied(replied))
        }
    }

    func answer(_ packet: Packet, _ answer: DeliveryResult) {
        travel(from: packet.to, to: packet.from, .step(machine: packet.from) { self.arrive(answer, to: packet) })
    }

    private func arrive(_ answer: DeliveryResult, to packet: Packet) {
        guard !links[packet.to][packet.from].isCut,
            let replica = machines[packet.from].replica(boot: packet.fromBoot)
        else { return }
        mix(3, packet)
        let wasInFlight = links[packet.from][packet.line][packet.lane].finish(packet)
        trace("\(machines[packet.from].id) < \(machines[packet.to].id) #\(packet.number) \(answer)")
        guard wasInFlight || knobs.lateAnswers == 1 && answer.isReply else { return }
        replica.receive(.replica(.rpcCompletion(report(answer, to: packet))))
    }

    private func report(_ answer: DeliveryResult, to packet: Packet) -> RPCCompletion {
        switch answer {
        case .unserved(let reason): return RPCCompletion(of: packet.message, .undelivered(reason: reason))
        case .notReady(let reason): return RPCCompletion(of: packet.message, .notReady(reason: reason))
        case .refused: return RPCCompletion(of: packet.message, .refused(reason: "nobody listens there"))
        case .replied(let replied):
            let outcome = outcome(of: replied, to: packet)
            return RPCCompletion(of: packet.message, knowsBoot: replied.answer.known == packet.boots.latest, outcome)
        }
    }

    private func outcome(of replied: PacketReply, to packet: Packet) -> RPCCompletion.Outcome {
        let answer = replied.answer
        switch answer.content {
        case .otherEpoch: return .otherEpoch(answer.epoch, from: replied.from)
        case .removed: return .removed(by: replied.from)
        case .duplicateProcess: return .duplicateProcess(by: replied.from)
        case .outdated:
            guard let known = answer.known else { return .undelivered(reason: "an outdated start that nobody knows") }
            return .outdated(known, by: replied.from)
        case .reply(let reply):
            let exchange = ClockExchange(
                sent: packet.sent,
                received: replied.received,
                answered: replied.answered,
                returned: machines[packet.from].clock.wallMicroseconds(at: now)
            )
            return .answered(
                InboundReply(
                    reply: reply,
                    from: replied.from,
                    epoch: answer.epoch,
                    boots: replied.boots,
                    hlc: answer.hlc,
                    diskFull: answer.diskFull,
                    roomBytes: answer.roomBytes,
                    missedErasure: answer.missedErasure,
                    addresses: answer.addresses ?? [:],
                    reads: replied.reads,
                    exchange: packet.message.clock.map { _ in exchange }
                )
            )
        }
    }

    // MARK: Timeouts

    private func limit(_ request: RPCRequest) -> Duration {
        if request.lane == .append { return .microseconds(knobs.appendStall) }
        return request.asksForVote ? settings.voteTimeout : settings.electionTimeout
    }

    private func arm(from: Int, to: Int, _ lane: RPCRequest.Lane) {
        let dues = links[from][to][lane].packets.map { $0.sent + limit($0.packet.message.request) }
        guard let due = dues.min(), links[from][to][lane].timeout.map({ due < $0 }) ?? true else { return }
        links[from][to][lane].timeout = due
        let timeout = machines[from].event(boot: machines[from].boot) { self.expire(lane, from: $0, to: to) }
        eventQueue.add(timeout, at: max(now, due))
    }

    private func expire(_ lane: RPCRequest.Lane, from replica: SimulatedReplica, to: Int) {
        let from = replica.machine.number
        links[from][to][lane].timeout = nil
        let late = links[from][to][lane].packets.filter { $0.sent + limit($0.packet.message.request) <= now }
        for (packet, _) in late where links[from][to][lane].finish(packet) {
            trace("\(machines[from].id) gives up #\(packet.number)")
            replica.receive(
                .replica(.rpcCompletion(RPCCompletion(of: packet.message, .undelivered(reason: "no answer"))))
            )
        }
        arm(from: from, to: to, lane)
    }

    // MARK: Closed connections

    /// Notifies peers that their connections to a process have closed.
    func noticeEnd(of machine: Machine) {
        for other in machines where other.number != machine.number {
            guard let replica = other.replica, !links[machine.number][other.number].isCut else { continue }
            for lane in [RPCRequest.Lane.append, .control] {
                for (packet, _) in links[other.number][machine.number][lane].packets {
                    let close = { self.arrive(.unserved("the connection ended"), to: packet) }
                    schedule(.step(machine: packet.from, close), in: delay(machine.number, other.number))
                }
            }
            let probe = other.event(boot: replica.boot) { self.probe(machine, by: $0) }
            schedule(probe, in: delay(machine.number, other.number) * 2)
        }
    }

    /// A node probes the leader's port after losing its connection.
    private func probe(_ leader: Machine, by replica: SimulatedReplica) {
        let refuses = leader.process == nil && !leader.isOff && !leader.isWiped
        guard replica.node.leader == leader.id, refuses, isConnected(leader, replica.machine) else { return }
        replica.receive(.replica(.connectionRefused(leader.id)))
    }

    private func mix(_ tag: Int, _ packet: Packet) {
        hash.mix(tag)
        hash.mix(now.nanoseconds)
        hash.mix(packet.number << 8 | UInt64(packet.from << 4 | packet.to))
        hash.mix(packet.request.term.rawValue)
    }
}

extension DeliveryResult {
    fileprivate var isReply: Bool {
        if case .replied(let replied) = self, case .reply = replied.answer.content { true } else { false }
    }
}
