import Synchronization
package import TandemMessageQueries
package import TandemReplica

@testable package import TandemBroker
@testable import TandemNodeRuntime

// Writes of messages.
extension FakeReplica {
    package func propose(
        _ proposal: MessageProposal,
        hold: Duration,
        completion: @escaping @Sendable (WriteOutcome) -> Void
    ) {
        let outcome = state.withLock { state -> WriteOutcome? in
            state.proposals.append(Proposal(payloads: proposal.payloads, key: proposal.key, copies: proposal.copies))
            if state.isSilent { return nil }
            if !state.writeOutcomes.isEmpty { return state.writeOutcomes.removeFirst() }
            if let ids = proposal.key.flatMap({ state.keys[$0] }) { return .repeated(ids: ids, copies: 2) }
            var taken: [Int: ClosedRange<UInt64>] = [:]
            for (position, key) in proposal.messageKeys.enumerated() { taken[position] = state.keys[key] }
            if !taken.isEmpty { return .keysTaken(ids: taken, copies: 2) }
            if proposal.replaysOnly { return .notAccepted(.nothingToReplay) }
            let outcome = Self.commit(proposal.payloads, on: proposal.basis, to: &state)
            guard case .committed(let ids, _, _) = outcome else { return outcome }
            if let key = proposal.key { state.keys[key] = ids }
            for (key, id) in zip(proposal.messageKeys, ids) { state.keys[key] = id...id }
            return outcome
        }
        if let outcome { completion(outcome) }
    }

    private static func commit(_ payloads: [[UInt8]], on basis: WriteBasis?, to state: inout State) -> WriteOutcome {
        if let basis, let last = state.messages.last(where: { ExactText($0.recipient) == basis.recipient }),
            last.id > basis.through
        {
            return .notAccepted(.outdatedBasis(index: last.id))
        }
        let first = (state.messages.last?.id ?? 0) + 1
        let last = first + UInt64(payloads.count) - 1
        for (id, payload) in zip(first...last, payloads) {
            guard case .message(let draft, _)? = try? Command(payload: payload) else {
                preconditionFailure("proposed was \(payload)")
            }
            state.messages.append(Message(draft, id: id, hlc: .init(rawValue: stamp(of: first).rawValue + id - first)))
        }
        state.status.appliedIndex = last
        return .committed(ids: first...last, firstStamp: stamp(of: first), copies: 2)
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
                let position = repeated.position
                return completion(.success(.different(position: position, original: difference, message: original)))
            }
            stamps[repeated.position] = original.hlc
        }
        completion(.success(.same(stamps)))
    }
}
