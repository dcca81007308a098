import HTTPClient
import HTTPServer
import HTTPTypes
import Raft
import SimulatedDisk
import Storage
import Synchronization
import XCTest

@testable import Node

/// A node that joined to be a voter, and was killed before it noted that it is one.
final class NewcomerTests: XCTestCase {
    private let cluster = ClusterID(high: 7, low: 9)

    /// What the node asks after a start with these memberships in its log.
    ///
    /// - Parameters:
    ///   - isKnown: whether the one that it asks knows it; if not, it is taken in when it asks as a new one.
    ///   - isApplied: whether it has applied its log.
    ///   - isWitness: whether it joined as a witness.
    ///   - other: the cluster of the one that it asks, if that is not its own.
    private func questions(
        after kinds: [Membership.Member.Kind],
        isKnown: Bool = true,
        isApplied: Bool = false,
        isWitness: Bool = false,
        asking other: ClusterID? = nil
    ) throws -> [MembersServer.Question] {
        let isMember = Atomic(isKnown)
        let server = try MembersServer(of: other ?? cluster) { [cluster] question in
            if question.url != nil { isMember.store(true, ordering: .relaxed) }
            guard isMember.load(ordering: .relaxed) else { return Response(status: .notFound) }
            let answer = #"{"cluster":"\#(cluster)","member":{"kind":"\#(question.kind ?? "learner")"}}"#
            return Response(status: .ok, body: Array(answer.utf8))
        }
        defer { server.stop() }
        let client = HTTPClient(name: "newcomer")
        defer { client.close() }
        let directory = try DataDirectory.open(
            on: FaultyDisk(seed: 1),
            node: "d",
            incarnation: 9,
            settings: StorageSettings()
        )
        try BootstrapRecord(cluster: cluster, membership: .empty, isWitness: isWitness).record(in: directory)
        let entries = entries(kinds)
        try directory.begin(HardState(term: 1, vote: nil), entries)
        if isApplied, let last = entries.last {
            directory.keepCheckpoint(at: last.id, chain: last.chain) { [] }
        }
        var configuration = NodeConfiguration(id: "d", url: "http://d", members: [], seed: 1)
        configuration.joining = JoinRequest(url: server.url, kind: .voter)
        let bootstrap = ClusterBootstrap(
            configuration: configuration,
            directory: directory,
            client: client,
            logger: LocalCluster.logger,
            inbox: Inbox()
        )
        try bootstrap.reachRequestedRole()
        XCTAssertEqual(directory.identity.hasSettledIn, isMember.load(ordering: .relaxed))
        return server.questions
    }

    private func entries(_ kinds: [Membership.Member.Kind]) -> [Entry] {
        var entries: [Entry] = []
        for (index, kind) in zip(UInt64(1)..., kinds) {
            let membership = Membership([
                Membership.Member(id: "a", kind: .voter, incarnation: 1, url: "http://a"),
                Membership.Member(id: "d", kind: kind, incarnation: 9, url: "http://d"),
            ])
            entries.append(
                Entry(
                    id: EntryID(term: 1, index: LogIndex(index)),
                    kind: .membership,
                    payload: MembershipCoding.encode(membership, cluster: cluster),
                    after: entries.last?.chain ?? .empty
                )
            )
        }
        return entries
    }

    func testALearnerAsksToBeAVoter() throws {
        XCTAssertEqual(try questions(after: [.learner]).map(\.kind), ["voter"])
    }

    func testWhatAnOperatorMadeOfAVoterStays() throws {
        XCTAssertEqual(try questions(after: [.learner, .voter, .learner]), [])
    }

    /// It took part as soon as its cluster addressed it, because that may need its vote.
    func testWhoseAdmissionWasNeverCommittedAsksAgainAsANewOne() throws {
        let asked = try questions(after: [.learner], isKnown: false)
        XCTAssertEqual(asked.map(\.url), [nil, "http://d", nil])
        XCTAssertEqual(asked.map(\.kind), ["voter", nil, "voter"])
    }

    /// It was removed while it was away.
    func testWhoWasAMemberNeverAddsItselfAgain() throws {
        XCTAssertEqual(try questions(after: [.learner], isKnown: false, isApplied: true).map(\.url), [nil])
    }

    /// The other cluster would get a member that never takes part.
    func testNobodyAddsItselfToAnotherCluster() throws {
        let other = ClusterID(high: 1, low: 1)
        XCTAssertEqual(try questions(after: [.learner], isKnown: false, asking: other).map(\.url), [nil])
    }

    /// Its log lacks the messages from its time as a witness.
    func testAWitnessDoesNotComeBackAsAVoter() throws {
        XCTAssertEqual(try questions(after: [.witness], isKnown: false, isWitness: true).map(\.url), [nil])
    }

    func testAVoterNeedNotAsk() throws {
        XCTAssertEqual(try questions(after: [.learner, .voter, .voter]), [])
    }
}
