import APITestSupport
import HTTPTypes
import TandemAPI
import TandemHTTPServer
import TandemMessageQueries
import TandemRaft
import TandemReplica
import XCTest

@testable import TandemNodeRuntime
@testable import TandemSharedAPI

/// `/status`, `/health`, `/livez`, `/readyz`, and shutting down.
class OperationTests: APITestCase {
    func testPrimaryReportsAllStatusFields() async throws {
        replica.store("one")
        replica.update { state in
            state.status.clusterID = ClusterID(high: 1, low: 2)
            state.status.term = 3
            (state.status.lastIndex, state.status.lastTerm, state.status.commitIndex) = (9, 2, 8)
            (state.status.firstID, state.status.lastID, state.status.messageCount) = (1, 1, 1)
            state.status.hlc = FakeReplica.stamp(of: 1)
            state.status.members[1].matchIndex = 8
            state.status.members[1].lagEntries = 1
            state.status.members[1].lastContactMilliseconds = 20
            state.status.members[1].clockOffsetMilliseconds = -1.5
            state.status.members[1].reachable = true
            state.status.kernelClock = KernelClock(
                isSynchronized: true,
                offsetMilliseconds: 0.25,
                maxErrorMilliseconds: 7
            )
            (state.status.storageBytes, state.status.freeBytes, state.status.fsyncMillisecondsP99) = (100, 200, 0.5)
            state.status.health.lost = [4...5]
            (state.status.health.scrubs, state.status.health.repaired) = (3, 4)
            state.status.problems = [.init(name: .diskFull, detail: "Make room.")]
        }
        let reply = try await ask(.get, "/status")
        XCTAssertEqual(reply.status, 200)
        XCTAssertEqual(reply.header("Cache-Control"), "no-store")
        let text = reply.text.replacing(#/"uptimeSeconds":\d+/#, with: #""uptimeSeconds":0"#)
        XCTAssertEqual(
            text,
            #"{"health":"unavailable","summary":"a is the primary, but refuses messages because a member's disk "#
                + #"is full; a reports disk-full","appliedIndex":1,"catchUp":null,"#
                + #""clock":{"hlc":"018bcfe568010000","maxErrorMs":7,"offsetMs":0.25,"synchronized":true},"#
                + #""cluster":{"epoch":0,"format":null,"id":"00000000000000010000000000000002"},"#
                + #""commitIndex":8,"consumers":{"count":0,"holdingRetention":null,"scheduled":0,"stateBytes":61},"#
                + #""degraded":false,"#
                + #""firstId":1,"idempotencyKeys":{"known":0,"limit":1000000},"#
                + #""lastId":1,"lastIndex":9,"lastTerm":2,"leader":{"id":"a","url":"http://127.0.0.1:12345"},"#
                + #""mayLackAfter":0,"members":["#
                + #"{"clockOffsetMs":null,"id":"a","incarnation":"0000000000000007","kind":"voter","#
                + #""lagEntries":null,"lastContactMs":null,"#
                + #""matchIndex":null,"reachable":null,"roundTripMs":null,"stalled":null,"url":"http://a:1"},"#
                + #"{"clockOffsetMs":-1.5,"id":"b","incarnation":"0000000000000007","kind":"voter","#
                + #""lagEntries":1,"lastContactMs":20,"#
                + #""matchIndex":8,"reachable":true,"roundTripMs":null,"#
                + #""stalled":null,"url":"http://b:1"}],"messages":1,"#
                + #""node":{"id":"a","incarnation":"0000000000000000","kind":"voter","uptimeSeconds":0,"#
                + #""url":"http://127.0.0.1:12345","version":"1.2.3"},"#
                + #""notices":[{"detail":"A write needs both voters, a and b, so writes stop if either fails. Add a "#
                + #"third voter or a witness with tandem serve --join.","name":"no-fault-tolerance"}],"#
                + #""problems":[{"detail":"Make room.","name":"disk-full"}],"role":"primary","#
                + #""security":{"generations":[],"mode":"off"},"snapshotIncomplete":false,"state":"leader","#
                + #""storage":{"bytes":100,"cleaning":false,"damagedEntries":2,"erasedThrough":null,"#
                + #""freeBytes":200,"fsyncMsP99":0.5,"#
                + #""liveBytes":null,"oldestIndex":1,"repairedEntries":4,"scrubs":3},"term":3}"#
        )
    }

    func testPrettyStatusIsIndentedAndHasTheSameFields() async throws {
        let compact = try await ask(.get, "/status?pretty=false")
        let pretty = try await ask(.get, "/status?pretty")
        XCTAssertFalse(compact.text.contains("\n"))
        XCTAssertTrue(pretty.text.hasPrefix("{\n  \"health\" : \"ok\",\n  \"summary\" : "), pretty.text)
        XCTAssertEqual(Set(try pretty.object().keys), Set(try compact.object().keys))
    }

    func testFormingNodeReportsUnknownValuesAsNull() async throws {
        replica.update { state in
            state.status = ReplicaStatus(nodeID: "b", url: "http://b:1", kind: .voter, role: .forming)
            state.status.fsyncMillisecondsP99 = .nan
        }
        let body = try await ask(.get, "/status").object()
        XCTAssertEqual(body["role"] as? String, "backup")
        XCTAssertEqual(body["state"] as? String, "forming")
        XCTAssertEqual(body["health"] as? String, "unavailable")
        XCTAssertTrue(body["leader"] is NSNull)
        XCTAssertTrue(body["lastId"] is NSNull)
        XCTAssertTrue((body["storage"] as? [String: any Sendable])?["fsyncMsP99"] is NSNull)
    }

    func testRestartingMemberSaysThatItIsStarting() async throws {
        replica.update { state in
            state.status = ReplicaStatus(nodeID: "b", url: "http://b:1", kind: .voter, role: .forming)
            state.status.isRestarting = true
        }
        let status = try await ask(.get, "/status").object()
        XCTAssertEqual(status["summary"] as? String, "b is starting")
        let readiness = try await ask(.get, "/readyz?verbose").text
        XCTAssertTrue(readiness.contains("formed failed: the node is starting"), readiness)
    }

    func testStatusNamesEveryKindAndState() async throws {
        let cases: [(Membership.Member.Kind, ReplicaStatus.Role, String, String)] = [
            (.voter, .follower, "backup", "follower"), (.voter, .candidate, "backup", "candidate"),
            (.voter, .preCandidate, "backup", "candidate"), (.learner, .follower, "learner", "follower"),
            (.witness, .follower, "witness", "follower"),
        ]
        for (kind, role, expectedRole, expectedState) in cases {
            replica.update { ($0.status.kind, $0.status.role) = (kind, role) }
            let body = try await ask(.get, "/status").object()
            XCTAssertEqual(body["role"] as? String, expectedRole)
            XCTAssertEqual(body["state"] as? String, expectedState)
        }
    }

    func testHealthyNodePassesEveryReadinessCheck() async throws {
        let short = try await ask(.get, "/readyz")
        XCTAssertEqual(short.status, 200)
        XCTAssertEqual(short.text, "ok\n")
        XCTAssertEqual(short.header("Content-Type"), "text/plain; charset=utf-8")
        let verbose = try await ask(.get, "/readyz?verbose")
        XCTAssertEqual(
            verbose.text,
            ["running", "formed", "whole", "indexed", "leader", "caught-up"].map { "[+]\($0) ok\n" }.joined()
        )
    }

    func testNodeWithoutPrimaryIsLiveButNotReady() async throws {
        replica.update { ($0.status.leader, $0.status.isReady) = (nil, false) }
        let ready = try await ask(.get, "/readyz")
        XCTAssertEqual(ready.status, 503)
        XCTAssertEqual(
            ready.text,
            "[+]running ok\n[+]formed ok\n[+]whole ok\n[+]indexed ok\n[-]leader failed: no primary is known\n"
                + "[+]caught-up ok\n"
        )
        let live = try await ask(.get, "/livez")
        XCTAssertEqual(live.status, 200)
        XCTAssertEqual(live.text, "ok\n")
        let verbose = try await ask(.get, "/livez?verbose")
        XCTAssertEqual(verbose.text, "[+]process ok\n")
    }

    func testHealthHasOnlyTheLevelAndFailsInAnOutage() async throws {
        replica.update { $0.status.problems = [.init(name: .diskFilling, detail: "Free some space.")] }
        let warning = try await ask(.get, "/health")
        XCTAssertEqual(warning.status, 200)
        XCTAssertEqual(warning.text, #"{"health":"warning"}"#)
        XCTAssertEqual(warning.header("Cache-Control"), "no-store")
        let strict = try await ask(.head, "/health?strict")
        XCTAssertEqual(strict.status, 503)
        replica.update { $0.status.leader = nil }
        let outage = try await ask(.get, "/health")
        XCTAssertEqual(outage.status, 503)
        XCTAssertEqual(outage.text, #"{"health":"unavailable"}"#)
    }

    func testUnreadyNodeReturns503ForEveryMethod() async throws {
        let ready = try await ask(.options, "/readyz")
        XCTAssertEqual(ready.status, 204)
        XCTAssertEqual(ready.header("Allow"), "GET, HEAD, OPTIONS")
        replica.update { $0.status.leader = nil }
        for method in [HTTPRequest.Method.get, .head, .options] {
            let reply = try await ask(method, "/readyz")
            XCTAssertEqual(reply.status, 503, "\(method)")
            let health = try await ask(method, "/health")
            XCTAssertEqual(health.status, 503, "\(method)")
        }
        let excluded = try await ask(.options, "/readyz?exclude=leader")
        XCTAssertEqual(excluded.status, 204)
        let live = try await ask(.options, "/livez")
        XCTAssertEqual(live.status, 204)
    }

    func testANodeThatRepairsItsLogIsNotReady() async throws {
        replica.update { $0.status.health.lost = [7...9] }
        let ready = try await ask(.get, "/readyz")
        XCTAssertEqual(ready.status, 503)
        XCTAssertTrue(ready.text.contains("[-]whole failed: the log has corrupt entries\n"), ready.text)
        replica.update { state in
            state.readFailure = .repairing
            state.readOutcomes = [.readable(through: 1)]
        }
        let refusedRead = try await ask(.get, "/messages")
        try assertProblem(refusedRead, 503, "repairing")
        replica.update { $0.writeOutcomes = [.notAccepted(.repairing)] }
        let refusedWrite = try await send()
        try assertProblem(refusedWrite, 503, "repairing", outcome: "not-accepted")
    }

    func testNodeThatBuildsItsIndexIsNotReady() async throws {
        replica.update { state in
            state.status.isIndexing = true
            state.readFailure = .indexing
            state.readOutcomes = [.readable(through: 1)]
        }
        let ready = try await ask(.get, "/readyz")
        XCTAssertEqual(ready.status, 503)
        XCTAssertTrue(
            ready.text.contains("[-]indexed failed: the message index is being rebuilt\n"),
            ready.text
        )
        let refused = try await ask(.get, "/messages?recipient=bob")
        try assertProblem(refused, 503, "indexing")
        XCTAssertEqual(refused.header("Retry-After"), "1")
    }

    func testNodeWithDivergedLogServesNoMessages() async throws {
        replica.store("one")
        replica.update { $0.status.historyDiffers = true }
        let ready = try await ask(.get, "/readyz")
        XCTAssertEqual(ready.status, 503)
        XCTAssertTrue(ready.text.contains("[-]whole failed: the log may have diverged"), ready.text)
        for path in ["/messages", "/messages?consistency=stale", "/messages/1", "/messages/1?consistency=stale"] {
            let refused = try await ask(.get, path)
            try assertProblem(refused, 503, "history-differs")
        }
        replica.update { $0.status.historyDiffers = false }
        let served = try await ask(.get, "/messages/1?consistency=stale")
        XCTAssertEqual(served.status, 200)
    }

    func testExcludedHealthCheckIsIgnored() async throws {
        replica.update { $0.status.leader = nil }
        let reply = try await ask(.get, "/readyz?exclude=leader&verbose")
        XCTAssertEqual(reply.status, 200)
        XCTAssertTrue(reply.text.contains("[+]leader excluded: ok\n"), reply.text)
        // A real node without a primary also reports that it is not ready.
        replica.update { $0.status.isReady = false }
        let alone = try await ask(.get, "/readyz?exclude=leader")
        XCTAssertEqual(alone.status, 200)
        replica.follow(.b)
        let behind = try await ask(.get, "/readyz?exclude=leader")
        XCTAssertEqual(behind.status, 503)
        let excluded = try await ask(.get, "/readyz?exclude=leader&exclude=caught-up")
        XCTAssertEqual(excluded.status, 200)
    }

    func testVersionReturnsNameAndVersion() async throws {
        let reply = try await ask(.get, "/version")
        XCTAssertEqual(reply.text, #"{"name":"tandem","version":"1.2.3"}"#)
    }

    func testEveryProblemTypeHasADocumentationPage() async throws {
        for type in ProblemType.allCases {
            let reply = try await ask(.get, type.path)
            XCTAssertEqual(reply.status, 200)
            XCTAssertEqual(reply.header("Content-Type"), "text/markdown; charset=utf-8")
            for part in ["# \(type.title)\n", "status \(type.status.code)", "What it means.", "What to do."] {
                XCTAssertTrue(reply.text.contains(part), "\(part) is not in \(reply.text)")
            }
        }
        try assertProblem(try await ask(.get, "/problems/luck"), 404, "no-such-problem")
    }

    func testEveryStatusProblemHasAPage() async throws {
        for name in StatusProblemName.allCases {
            let reply = try await ask(.get, "/problems/\(name.rawValue)")
            XCTAssertEqual(reply.status, 200)
            for part in ["`/problems/\(name.rawValue)`", "What it means.", "What to do."] {
                XCTAssertTrue(reply.text.contains(part), "\(part) is not in \(reply.text)")
            }
        }
    }

    func testProblemTitlesAreUnique() {
        XCTAssertEqual(Set(ProblemType.allCases.map(\.title)).count, ProblemType.allCases.count)
    }
}

/// Runs the same tests over a socket.
final class LiveOperationTests: OperationTests {
    override class var isLive: Bool { true }

    // SwiftPM finds a subclass only if it declares a test.
    override func testPrimaryReportsAllStatusFields() async throws {
        try await super.testPrimaryReportsAllStatusFields()
    }
}

/// A node that is shutting down.
final class StoppingTests: APITestCase {
    func testStoppingNodeIsLiveButNotReady() async throws {
        lifecycle.stop()
        let reply = try await ask(.get, "/readyz")
        XCTAssertEqual(reply.status, 503)
        XCTAssertTrue(reply.text.hasPrefix("[-]running failed: the node is shutting down\n"), reply.text)
        let reply3 = try await ask(.get, "/livez")
        XCTAssertEqual(reply3.status, 200)
    }

    func testStoppingNodeRejectsWritesAndClosesConnection() async throws {
        lifecycle.stop()
        try assertProblem(try await send(), 503, "stopping", outcome: "not-accepted")
        let exchange = try exchange(.post, "/messages", Self.json, bytes: Array(Self.draft.utf8))
        XCTAssertEqual(exchange.response?.closesConnection, true)
        XCTAssertEqual(replica.read(\.proposals), [])
    }

    func testStoppingNodeStillServesReads() async throws {
        lifecycle.stop()
        let reply4 = try await ask(.get, "/messages")
        XCTAssertEqual(reply4.status, 200)
    }
}
