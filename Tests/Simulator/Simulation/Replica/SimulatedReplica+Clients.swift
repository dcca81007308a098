import TandemBroker
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

// Passes clients' requests to the replica, and returns its responses.
extension SimulatedReplica {
    func serve(_ call: ClientCall) {
        openCalls[call.number] = call
        if let condition = call.condition, call.verdict == nil { return check(condition, of: call) }
        switch call.request {
        case .send(let drafts, let keys, let copies):
            propose(SimulatedBatch(drafts, keys: keys), copies: copies, for: call)
        case .read(.linearizable): awaitBarrier(for: call)
        case .read(.stale): completeRead(call)
        case .read(.after(let id)): awaitApplied(id, for: call)
        }
    }

    private var holdUntil: Instant { now + .microseconds(world.knobs.hold) }

    private func propose(_ batch: SimulatedBatch, copies: Int, for call: ClientCall) {
        let proposal = MessageProposal(
            batch.payloads,
            key: batch.key,
            messageKeys: batch.messageKeys,
            replaysOnly: batch.repeated != nil || call.verdict?.differingID != nil,
            basis: call.verdict?.basis,
            copies: copies
        )
        let write = ClientWrite(proposal, holdUntil: holdUntil) { [completions, number = call.number] in
            completions.enqueue(.write(number, $0))
        }
        core.handle(.write(write))
    }

    func awaitBarrier(for call: ClientCall) {
        let read = ClientRead(holdUntil: holdUntil) { [completions, number = call.number] in
            completions.enqueue(.read(number, $0))
        }
        core.handle(.read(read))
    }

    func awaitApplied(_ index: UInt64, for call: ClientCall) {
        let waiter = AppliedWaiter(index: index, until: holdUntil) { [completions, number = call.number] in
            completions.enqueue(.applied(number, $0))
        }
        core.handle(.whenApplied(waiter))
    }

    func answer(_ call: ClientCall, _ outcome: CallOutcome) {
        openCalls[call.number] = nil
        world.answer(call, outcome)
    }

    func answer(to call: ClientCall, _ outcome: WriteOutcome) {
        switch outcome {
        case .committed(let ids, let first, let copies):
            let stamps = ids.map { HybridTimestamp(rawValue: first.rawValue + ($0 - ids.lowerBound)) }
            oracle.acknowledging(ids, copies: copies, call, by: self)
            answer(call, .acknowledged(ids: ids, stamps: stamps, copies: copies))
        case .repeated(let ids, let copies):
            oracle.acknowledging(ids, copies: copies, call, by: self)
            guard let stamps = try? stamps(of: ids) else { return answer(call, .unknown) }
            answer(call, .acknowledged(ids: ids, stamps: stamps, copies: copies))
        case .keysTaken(let ids, let copies): resume(call, taken: ids, copies: copies)
        case .notAccepted(.nothingToReplay):
            guard let last = call.verdict?.differingID else { return resume(call, taken: [:], copies: 0) }
            answer(call, .lastDiffers(lastID: last))
        case .notAccepted(.outdatedBasis(let index)): receive(.request { $0.readAgain(for: call, after: index) })
        case .notAccepted(let reason):
            answer(call, .notAccepted(primary: machineNumber(of: reason)))
        }
    }

    func answer(to call: ClientCall, _ outcome: ReadOutcome) {
        switch outcome {
        case .readable(let index):
            if let condition = call.condition {
                compare(condition, of: call, through: index)
            } else {
                completeRead(call)
            }
        case .notAccepted(let reason): answer(call, .notAccepted(primary: machineNumber(of: reason)))
        }
    }

    func answer(to call: ClientCall, isApplied: Bool) {
        guard call.condition == nil else { return receive(.request { $0.awaitBarrier(for: call) }) }
        if isApplied { completeRead(call) } else { answer(call, .notAccepted(primary: nil)) }
    }

    /// The machine to ask instead, if the node names one.
    func machineNumber(of reason: NotAccepted) -> Int? {
        guard case .notPrimary(let primary) = reason, let member = node.membership[primary.id] else { return nil }
        return world.machine(of: member.identity).number
    }

    /// Reads the timestamps of previously stored messages from the log.
    private func stamps(of ids: ClosedRange<UInt64>) throws -> [HybridTimestamp] {
        var reader = PayloadReader(LogContents(broker), in: directory.log)
        var stamps: [HybridTimestamp] = []
        var stub: KeyStub?
        for id in ids {
            stub = try reader.stub(at: id) ?? stub
            if let stub, stub.ids.contains(id) {
                stamps.append(HybridTimestamp(rawValue: stub.stamp.rawValue + id - stub.ids.lowerBound))
            } else if let stamp = Command.stamp(of: try directory.log.entry(at: LogIndex(id)).payload) {
                stamps.append(stamp)
            }
        }
        return stamps
    }

    /// Responds with the newest messages that this node has applied, read from the log like a client's page.
    private func completeRead(_ call: ClientCall) {
        guard LogContents(broker).isComplete else { return answer(call, .notAccepted(primary: nil)) }
        let through = broker.appliedIndex
        let base = max(directory.log.summary.base.index.rawValue, broker.floor)
        let after = max(max(through, Self.pageEntries) - Self.pageEntries, min(base, through))
        do {
            try oracle.checkContents(of: self)
            var entries: [Entry] = []
            while entries.count < Int(through - after) {
                // A read returns fewer entries if it reaches an unreadable one.
                entries += try directory.log.entries(
                    from: LogIndex(after + 1).advanced(by: entries.count),
                    through: LogIndex(through),
                    bytesMax: 1 << 20
                )
            }
            oracle.check(entries, readBy: machine)
            let messages = entries.compactMap(RecordedMessage.init)
            answer(call, .read(RecordedRead(after: after, through: through, messages: messages)))
        } catch let error as StorageError where error.isCorruption {
            shell.reportCorruption()
            answer(call, .notAccepted(primary: nil))
        } catch {
            receive(.replica(.failed("entries up to \(through) can't be read: \(error)")))
        }
    }

    private static var pageEntries: UInt64 { 6 }
}
