import TandemBroker
import TandemRaft

// Clients' operations and their outcomes.
extension World {
    /// The delay on client links. These links never fail, because a client could not tell that from a machine fault.
    private static var clientDelay: ClosedRange<Int> { 50...300 }

    func act(_ number: Int, in delay: Duration) { schedule(.action { self.act(number) }, in: delay) }

    private func act(_ number: Int) {
        guard !clients[number].isDone else { return leave(number) }
        var client = clients[number]
        if client.operation == nil { choose(&client) }
        client.attempts += 1
        clients[number] = client
        guard let operation = client.operation, let request = client.request else { return }
        calls += 1
        let call = ClientCall(
            number: calls,
            client: number,
            operation: operation,
            machine: client.target,
            request: request
        )
        call.condition = oracle.history.operations[operation].condition
        schedule(.step(machine: call.machine) { self.arrive(call) }, in: clientDelay(number))
        schedule(.action { self.expire(call) }, in: .microseconds(knobs.requestTimeout))
    }

    /// Stops a client. An operation that awaits a retry ends as not accepted, or as unknown if it is in doubt.
    private func leave(_ number: Int) {
        guard let operation = clients[number].operation else { return }
        oracle.history.end(operation, clients[number].isInDoubt ? .unknown : .notAccepted)
        clients[number].operation = nil
    }

    private func clientDelay(_ number: Int) -> Duration {
        .microseconds(clients[number].random.next(in: Self.clientDelay))
    }

    private func choose(_ client: inout SimulatedClient) {
        client.attempts = 0
        client.isInDoubt = false
        guard client.random.hits(permille: knobs.readPermille) else { return chooseMessages(&client) }
        switch client.random.next(below: 4) {
        case 0:
            client.target = anyMachine(&client)
            client.operation = oracle.history.begin(.prefixRead(least: 0), client: client.number)
            client.request = .read(.stale)
        case 1:
            client.target = anyMachine(&client)
            client.operation = oracle.history.begin(.prefixRead(least: client.seen), client: client.number)
            client.request = .read(.after(client.seen))
        default:
            if client.random.next(below: 4) == 0 { client.target = anyMachine(&client) }
            client.operation = oracle.history.begin(.linearizableRead, client: client.number)
            client.request = .read(.linearizable)
        }
    }

    private func chooseMessages(_ client: inout SimulatedClient) {
        if client.random.next(below: 8) == 0 { client.target = anyMachine(&client) }
        let count = client.random.next(in: 1...knobs.batchMax)
        let condition = chooseCondition(of: oracle.history.operations.count, by: &client)
        let operation = oracle.history.begin(.send(count: count), client: client.number, condition: condition)
        let drafts = (0..<count).map { place in
            let bytes = client.random.next(in: 0...knobs.contentBytesMax)
            let content = RecordedMessage.content(operation: operation, place: place, bytes: bytes)
            var draft = Draft(
                sender: "c\(client.number)",
                recipient: recipient(of: operation),
                content: content,
                expires: expiry(of: operation)
            )
            if knobs.workers > 0 { route(&draft, number: operation * 7 + place) }
            return draft
        }
        let wantsMore = client.random.hits(permille: knobs.copiesPermille)
        client.operation = operation
        client.request = .send(
            drafts,
            keys: keys(of: operation, repeating: condition == nil ? client.lastKeyedBatch : nil),
            copies: wantsMore ? client.random.next(in: 1...scenario.topology.voters) : 1
        )
    }

    /// Requires the ID that a read would have found: on the client's target, on the most advanced node, or earlier.
    private func chooseCondition(of operation: Int, by client: inout SimulatedClient) -> LastMessageCondition? {
        guard client.random.hits(permille: knobs.conditionPermille) else { return nil }
        let machine: Machine = machines[client.target]
        let name: String = recipient(of: operation)
        let applied: UInt64 = machine.replica?.broker.appliedIndex ?? 0
        let log: [Entry] = oracle(of: machine).applied
        let index: UInt64 = client.random.pick([applied, UInt64(log.count), applied - min(applied, 8)])
        return LastMessageCondition(recipient: name, lastID: log.lastMessage(to: name, through: index))
    }

    /// Chooses without a random number, so that enabling keys does not change the rest of the run.
    private func keys(of operation: Int, repeating earlier: ClientCall.AcknowledgedBatch?) -> ClientCall.Keys? {
        guard operation * 617 % 1000 < knobs.keyPermille else { return nil }
        if operation * 379 % 1000 < knobs.messageKeyPermille { return .ofMessages(repeating: earlier) }
        return IdempotencyKey("operation \(operation)").map { .ofRequest($0) }
    }

    /// On small disks, the first messages outlive the backlog, so that no space is freed without carrying them.
    private func recipient(of operation: Int) -> String {
        knobs.diskBytes > 0 && statistics.acknowledged < 3 ? "old" : "r\(operation % 3)"
    }

    /// Gives some messages a kind, a group and a priority. Every other stretch of messages is plain, so that consumers
    /// also switch between one position and lanes.
    private func route(_ draft: inout Draft, number: Int) {
        let hash = Int((UInt64(number) &* 0x9E37_79B9_7F4A_7C15) >> 40)
        guard !(number / 280).isMultiple(of: 2) || number < 140 else { return }
        draft.attributes = ["kind": "\(hash % 3)"]
        draft.group = [nil, "hot", "hot", "g1", "g2", "order \(number)"][hash / 3 % 6]
        draft.priority = [nil, nil, nil, 0, 9][hash / 18 % 5]
    }

    /// If retention is enabled, every third operation's messages expire.
    private func expiry(of operation: Int) -> Expiry? {
        guard knobs.keepMessages > 0, operation % 3 == 0 else { return nil }
        return .after(.milliseconds(operation * 617 % 2000 + 1))
    }

    /// A random machine that holds messages. After the faults have ended, only healthy ones qualify.
    private func anyMachine(_ client: inout SimulatedClient) -> Int {
        let choice = (probe?.core ?? Array(machines.indices)).filter {
            machines[$0].kind != .witness && machines[$0].hasJoined && !machines[$0].isForCopies
        }
        guard probe != nil else { return client.random.pick(choice) }
        // Also exclude machines that wait for an operator.
        let members = choice.filter {
            prevailing.committed.membership.recognizes(machines[$0].identity)
                && machines[$0].replica?.node.divergence == nil
        }
        return client.random.pick(members.isEmpty ? choice : members)
    }

    private func arrive(_ call: ClientCall) {
        guard !call.isOver else { return }
        let machine = machines[call.machine]
        if let replica = machine.replica {
            replica.receive(.request { $0.serve(call) })
        } else if !machine.isOff {
            answer(call, .notAccepted(primary: nil))
        }
    }

    func answer(_ call: ClientCall, _ outcome: CallOutcome) {
        call.line = oracle(of: machines[call.machine]).number
        schedule(.action { self.answered(call, outcome) }, in: clientDelay(call.client))
    }

    private func answered(_ call: ClientCall, _ outcome: CallOutcome) {
        guard !call.isOver else { return }
        call.isOver = true
        hash.mix(4)
        hash.mix(call.number)
        trace("client \(call.client) hears of \(call.operation): \(outcome)")
        switch outcome {
        case .acknowledged(let ids, let stamps, _):
            statistics.acknowledged += stamps.count
            if call.condition != nil { statistics.conditionsMet += 1 }
            clients[call.client].seen = max(clients[call.client].seen, ids.upperBound)
            if case .send(let drafts, .ofMessages, _) = call.request {
                clients[call.client].lastKeyedBatch = .init(drafts: drafts, ids: ids, line: call.line)
            }
            hash.mix(ids.upperBound)
            end(call, .acknowledged(ids: ids, stamps: stamps))
            // An acknowledgement from a superseded epoch does not prove liveness.
            if probe?.client == call.client, call.line == prevailing.number {
                probe?.isAcknowledged = true
                clients[call.client].isDone = true
            }
        case .lastDiffers(let id):
            statistics.conditionsFailed += 1
            hash.mix(id)
            end(call, .lastDiffers(lastID: id))
        case .read(let result):
            statistics.reads += 1
            clients[call.client].seen = max(clients[call.client].seen, result.messages.last?.id ?? 0)
            hash.mix(result.through)
            end(call, .read(result))
        case .notAccepted(let primary):
            tryAgain(call, at: primary)
        case .unknown: doubt(call)
        }
    }

    /// Handles a write whose outcome is unknown. The client may retry it only if it has an idempotency key.
    private func doubt(_ call: ClientCall) {
        statistics.unknown += 1
        if case .send(_, .some, _) = call.request {
            clients[call.client].isInDoubt = true
            return tryAgain(call, at: nil)
        }
        clients[call.client].target = anyMachine(&clients[call.client])
        end(call, .unknown)
    }

    /// Retries the client's current operation.
    private func tryAgain(_ call: ClientCall, at primary: Int?) {
        var client = clients[call.client]
        client.target = primary ?? anyMachine(&client)
        clients[call.client] = client
        guard client.attempts < SimulatedClient.attemptsMax, !client.isDone else {
            if !client.isInDoubt { statistics.refused += 1 }
            return end(call, client.isInDoubt ? .unknown : .notAccepted)
        }
        let pause = primary == nil ? Int(clients[call.client].random.next(below: 20_000)) : 0
        act(call.client, in: .microseconds(pause))
    }

    private func expire(_ call: ClientCall) {
        guard !call.isOver else { return }
        call.isOver = true
        trace("client \(call.client) waits no longer for \(call.operation)")
        doubt(call)
    }

    private func end(_ call: ClientCall, _ outcome: ClientOperation.Outcome) {
        oracle.history.end(call.operation, outcome, line: call.line)
        clients[call.client].operation = nil
        let think = clients[call.client].random.next(below: UInt64(knobs.thinkMax) + 1)
        act(call.client, in: .microseconds(Int(think)))
    }
}
