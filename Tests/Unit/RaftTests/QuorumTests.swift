import TandemRaft
import XCTest

/// Compares the commit index with the definition of a majority.
final class QuorumTests: XCTestCase {
    func testCommitIndexIsTheHighestEntryOnAMajority() {
        let names = ["a", "b", "c", "d", "e", "f", "g"] as [NodeID]
        var random = SplitMix64(seed: 7)
        for round in 0..<300 {
            let voters = Array(names.prefix(1 + round % names.count))
            let node = Fixture.node(of: voters, learners: ["l"])
            if voters.count > 1 { Fixture.elect(node) } else { node.step(.campaign, now: .zero) }
            node.persistAll(now: .zero)
            for ticket in UInt64(1)...9 {
                node.step(.propose(Proposal(ticket: Ticket(ticket), payloads: [[1]])), now: .zero)
            }
            node.persistAll(now: .zero)
            let last = node.status.last.index
            var matches: [LogIndex] = [last]
            for voter in voters.dropFirst() + ["l"] {
                let match = LogIndex(1 + random.next(below: last.rawValue))
                node.receive(.appendEntries(.init(term: 2, outcome: .accepted(match: match))), from: voter)
                if voter != "l" { matches.append(match) }
            }
            node.persistAll(now: .zero)
            // Entry 1 has an earlier term, so it commits only with a later entry (figure 8 of the paper).
            let had = (2...last.rawValue).map { LogIndex($0) }.filter { index in
                matches.count { $0 >= index } * 2 > voters.count
            }
            XCTAssertEqual(node.status.commit, had.last ?? .zero, "\(matches)")
        }
    }
}
