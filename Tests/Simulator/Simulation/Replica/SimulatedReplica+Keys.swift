import TandemBroker
import TandemReplica
import TandemStateMachine
import TandemStorage

// Batches whose messages have their own keys.
extension SimulatedReplica {
    /// Checks the messages that are already stored, and then proposes the operation's own unless they are among them.
    func resume(_ call: ClientCall, taken: [Int: ClosedRange<UInt64>], copies: Int) {
        guard case .send(let own, let keys, let wanted) = call.request else { return }
        let batch = SimulatedBatch(own, keys: keys)
        if let repeated = batch.repeated { check(repeated, taken: taken) }
        checkOriginals(of: batch, taken: taken)
        let ids = batch.drafts.indices.suffix(own.count).compactMap { taken[$0]?.lowerBound }
        guard let first = ids.first else {
            call.request = .send(own, keys: .ofMessages(repeating: nil), copies: wanted)
            return receive(.request { $0.serve(call) })
        }
        let range = first...first + UInt64(own.count) - 1
        guard ids == Array(range) else {
            return oracle.violation(.batchTorn, "the keys of operation \(call.operation) have the ids \(ids)")
        }
        answer(to: call, .repeated(ids: range, copies: copies))
    }

    private func check(_ repeated: ClientCall.AcknowledgedBatch, taken: [Int: ClosedRange<UInt64>]) {
        let ids = repeated.drafts.indices.compactMap { taken[$0]?.lowerBound }
        guard repeated.line == oracle.number, ids != Array(repeated.ids) else { return }
        oracle.violation(.keyForgotten, "\(machine.id) has \(ids) under the keys of the messages \(repeated.ids)")
    }

    private func checkOriginals(of batch: SimulatedBatch, taken: [Int: ClosedRange<UInt64>]) {
        let repeats = taken.map { position, ids in
            RepeatedMessage(position: position, payload: Command.unstampedPayload(of: batch.drafts[position]), ids: ids)
        }
        let contents = LogContents(broker)
        // A corrupt or trimmed entry leaves nothing to check.
        guard contents.isComplete, let verdict = try? contents.compare(repeats, in: directory.log) else { return }
        if case .same = verdict { return }
        oracle.violation(.keyForgotten, "\(machine.id) does not recognize repeated messages: \(verdict)")
    }
}
