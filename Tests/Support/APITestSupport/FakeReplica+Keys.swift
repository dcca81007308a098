import Synchronization
package import TandemBroker
package import TandemMessageQueries
package import TandemReplica

// Batches whose messages have their own keys.
extension FakeReplica {
    package func propose(
        _ payloads: [[UInt8]],
        keys: [IdempotencyKey],
        isRepetition: Bool,
        copies: Int,
        hold: Duration,
        completion: @escaping @Sendable (WriteOutcome) -> Void
    ) {
        let outcome = state.withLock { state -> WriteOutcome in
            state.proposals.append(Proposal(payloads: Command.adding(each: keys, to: payloads), copies: copies))
            if !state.writeOutcomes.isEmpty { return state.writeOutcomes.removeFirst() }
            var taken: [Int: ClosedRange<UInt64>] = [:]
            for (position, key) in keys.enumerated() { taken[position] = state.keys[key] }
            if !taken.isEmpty { return .keysTaken(ids: taken, copies: 2) }
            if isRepetition { return .notAccepted(.expired) }
            let outcome = Self.commit(payloads, to: &state)
            for (key, message) in zip(keys, state.messages.suffix(keys.count)) {
                state.keys[key] = message.id...message.id
            }
            return outcome
        }
        completion(outcome)
    }

    package func compare(
        _ repeats: [RepeatedMessage],
        completion: @escaping @Sendable (Result<RepeatedMessage.Verdict, ReadFailure>) -> Void
    ) {
        if let failure = read(\.readFailure) { return completion(.failure(failure)) }
        var stamps: [Int: HybridTimestamp] = [:]
        for repeated in repeats {
            guard let original = read(\.messages).first(where: { $0.id == repeated.ids.lowerBound }) else {
                return completion(.success(.removed))
            }
            if let difference = original.difference(from: Command.draft(ofOwn: repeated.payload)) {
                return completion(.success(.different(position: repeated.position, original: difference)))
            }
            stamps[repeated.position] = original.hlc
        }
        completion(.success(.same(stamps)))
    }
}
