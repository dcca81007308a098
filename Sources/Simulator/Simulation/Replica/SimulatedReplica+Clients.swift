import TandemBroker
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

// Passes clients' requests to the replica, and returns its responses.
extension SimulatedReplica {
    func serve(_ call: ClientCall) {
        openCalls[call.number] = call
        let holdUntil = now + .microseconds(world.knobs.hold)
        let completions = completions
        let number = call.number
        switch call.request {
        case .send(let drafts, let key, let copies):
            let payloads = Command.unstampedPayloads(of: drafts, key: key)
            let write = ClientWrite(payloads: payloads, key: key, copies: copies, holdUntil: holdUntil) { outcome in
                completions.enqueue(.write(number, outcome))
            }
            core.handle(.write(write))
        case .read(.linearizable):
            core.handle(.read(ClientRead(holdUntil: holdUntil) { completions.enqueue(.read(number, $0)) }))
        case .read(.stale): completeRead(call)
        case .read(.after(let id)):
            let waiter = AppliedWaiter(index: id, until: holdUntil) { completions.enqueue(.applied(number, $0)) }
            core.handle(.whenApplied(waiter))
        }
    }

    private func answer(_ call: ClientCall, _ outcome: CallOutcome) {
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
        case .keysTaken: preconditionFailure("no simulated message has its own key")
        case .notAccepted(let reason):
            answer(call, .notAccepted(primary: machineNumber(of: reason)))
        }
    }

    func answer(to call: ClientCall, _ outcome: ReadOutcome) {
        switch outcome {
        case .readable: completeRead(call)
        case .notAccepted(let reason): answer(call, .notAccepted(primary: machineNumber(of: reason)))
        }
    }

    func answer(to call: ClientCall, isApplied: Bool) {
        if isApplied { completeRead(call) } else { answer(call, .notAccepted(primary: nil)) }
    }

    /// The machine to ask instead, if the node names one.
    func machineNumber(of reason: NotAccepted) -> Int? {
        guard case .notPrimary(let primary) = reason, let member = node.membership[primary.id] else { return nil }
        return world.machine(of: member.identity).number
    }

    /// Reads the timestamps of previously stored messages from the log.
    private func stamps(of ids: ClosedRange<UInt64>) throws -> [HybridTimestamp] {
        if let stub = try LogContents(broker).stub(at: ids.lowerBound, in: directory.log) {
            return ids.map { HybridTimestamp(rawValue: stub.stamp.rawValue + $0 - ids.lowerBound) }
        }
        var stamps: [HybridTimestamp] = []
        for id in ids {
            let entry = try directory.log.entry(at: LogIndex(id))
            if let stamp = Command.stamp(of: entry.payload) { stamps.append(stamp) }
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
