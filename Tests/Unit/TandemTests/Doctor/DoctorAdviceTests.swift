import TandemAPI
import TandemRaft
import XCTest

@testable import TandemClientCommands

/// What the doctor tells an operator who knows only its output.
final class DoctorAdviceTests: XCTestCase {
    private let voters: [ModelNode] = {
        let members = ["a", "b", "c"].map { name in
            ListedNode(name: name, kind: .voter, url: ModelNode(name: name).url, incarnation: "1")
        }
        return members.map { ModelNode(name: $0.name, members: members, log: [1, 1, 1], commit: 2) }
    }()

    /// The reports of a, b and c while a is the primary.
    private var healthy: [NodeReport] { voters.map { report($0, under: voters[0]) } }

    private func report(_ node: ModelNode, under primary: ModelNode? = nil) -> NodeReport {
        NodeReport(url: node.url, status: node.status(under: primary))
    }

    private func failure(_ name: String, _ process: ModelNode.Process, dropsPackets: Bool = false) throws -> NodeReport
    {
        try XCTUnwrap(ModelNode(name: name, process: process, dropsPackets: dropsPackets).failure)
    }

    private func step(
        _ reports: [NodeReport],
        listening: Set<String> = [],
        urls: [String] = ["http://b:12345"],
        lost: [String] = [],
        stopped: [StoppedNode] = []
    ) -> RecoveryStep {
        let call = DoctorCall(urls: urls, lost: lost, stopped: stopped)
        return RecoveryPlanner(reports: reports, earlier: reports, listening: listening, call: call).nextStep
    }

    private func assert(_ step: RecoveryStep, says parts: String..., line: UInt = #line) {
        for part in parts { XCTAssertTrue(step.text.contains(part), "no \"\(part)\" in:\n\(step.text)", line: line) }
    }

    func testACommandForOneNodeUsesItsOwnAddressOrWarns() {
        var balanced = report(voters[1])
        balanced.url = "http://balancer:80"
        let direct = step([balanced, report(voters[1])], urls: [balanced.url], lost: ["a", "c"])
        assert(direct, says: "backup --stale --url http://b:12345 ", "promote --url http://b:12345 ")
        XCTAssertFalse(direct.text.contains("must reach only"), direct.text)

        let warning = "http://balancer:80 must reach only b, whose own address is http://b:12345."
        let forwarded = step([balanced], urls: [balanced.url], lost: ["a", "c"])
        assert(forwarded, says: warning, "promote --url http://balancer:80 ")

        balanced.status?.members.removeLast()
        balanced.status?.mayLackAfter = nil
        assert(step([balanced], urls: [balanced.url], lost: ["a"]), says: warning, "Every write needed it")
    }

    func testOnlyScriptsGetACommandThatStartsANode() {
        let salvage = step([], lost: ["b", "c"], stopped: [voters[0].line])
        assert(salvage, says: "Start a as before")
        XCTAssertEqual(salvage.commands[1], ["tandem", "serve", "--id", "a", "--data", "DIR"])

        let replacement = step(healthy.dropLast(), lost: ["c"])
        assert(replacement, says: "Start it as before, but without any --voter", "Add --join http://a:12345 --rejoin ")
        let serve = "tandem serve --id c --join http://a:12345 --rejoin --data DIR"
        XCTAssertEqual(replacement.commands[0].joined(separator: " "), serve)
        XCTAssertFalse((salvage.text + replacement.text).contains("tandem serve"))
    }

    func testAFullDiskPrecedesAWaitAndAReplacement() {
        var reports = healthy
        reports[1].status?.problems = [.init(name: "disk-full", detail: "The disk is full.")]
        reports[1].status?.catchUp = .init(stage: "copying", doneEntries: 1, totalEntries: 9, secondsLeft: nil)
        for result in [step(reports), step(reports.dropLast(), lost: ["c"])] {
            XCTAssertEqual(result.action, .free)
            assert(result, says: "Next: free disk space on b.", "\"The disk fills up\" in docs/use/troubleshooting.md")
        }
    }

    func testAStoppedMemberIsStartedBeforeSpaceIsFreedOnAnother() {
        var reports = Array(healthy.dropLast())
        reports[1].status?.problems = [.init(name: "disk-full", detail: "The disk is full.")]
        XCTAssertEqual(step(reports).action, .start)
        XCTAssertEqual(step(reports).nodes, ["c"])
    }

    func testAFullLearnerFollowsALostVoterUnlessItIsAboutToVote() {
        let listed = ListedNode(name: "l", kind: .learner, url: ModelNode(name: "l").url, incarnation: "1")
        let members = voters[0].members + [listed]
        var nodes = members.map { ModelNode(name: $0.name, members: members, log: [1, 1, 1], commit: 2) }
        nodes[3].isFull = true
        var reports = nodes.map { report($0, under: nodes[0]) }
        assert(step(reports), says: "Next: free disk space on l.")

        reports.remove(at: 1)
        assert(step(reports, lost: ["b"]), says: "Next: replace b.")

        reports[0].status?.notices = [.init(name: "learner-waiting", detail: "l remains a learner until it has caught")]
        assert(step(reports, lost: ["b"]), says: "Next: free disk space on l.")
    }

    func testAFullSurvivorGetsSpaceBeforeItsPromotion() {
        var survivor = voters[1]
        survivor.isFull = true
        let result = step([report(survivor)], lost: ["a", "c"])
        XCTAssertEqual(result.action, .free)
        assert(result, says: "Next: free disk space on b.", "as much free space as its messages use")
        assert(result, says: "tandem backup --stale", "If you can't free that much, restore that file")
    }

    func testAPrimaryIsNotBlamedForTheDiskOfItsBackup() {
        var reports = healthy
        reports[0].status?.problems = [
            .init(name: "disk-full", detail: "The disk of b, which writes need, is full."),
            .init(name: "disk-filling", detail: "Node b has too little disk space."),
        ]
        XCTAssertEqual(step(reports).nodes, ["b"])
    }

    func testAPrimaryThatRefusesWritesIsNeverFine() {
        var reports = healthy
        XCTAssertEqual(step(reports).action, .nothing)
        reports[0].status?.health = "unavailable"
        reports[0].status?.summary = "a has stopped applying entries"
        XCTAssertEqual(step(reports).action, .connect)
        assert(step(reports), says: "Writes fail: a has stopped applying entries.")
    }

    func testAProblemThatNeedsNoRecoveryIsShown() {
        var reports = healthy
        assert(step(reports), says: "Members: a, b, c.\nThere is nothing to recover.")
        reports[0].status?.problems = [.init(name: "connections-full", detail: "Raise the limit.")]
        XCTAssertEqual(step(reports).action, .nothing)
        assert(step(reports), says: "a reports connections-full: Raise the limit.\nThere is nothing to recover.")
    }

    func testOnlyANodeThatHangsForEveryoneIsRestarted() throws {
        var reports = healthy
        reports[2] = try failure("c", .down)
        assert(step(reports), says: "c at http://c:12345: connection refused.", "Next: start c as before")

        reports[2] = try failure("c", .down, dropsPackets: true)
        assert(step(reports), says: "c at http://c:12345: timed out, which can also mean a firewall", "Next: start c ")

        reports[2] = try failure("c", .hung)
        let restart = step(reports, listening: [voters[2].url])
        XCTAssertEqual(restart.action, .restart)
        assert(restart, says: "c at http://c:12345: accepted the connection", "Next: restart c,")

        reports[0].status?.members[2].reachable = true
        XCTAssertEqual(step(reports, listening: [voters[2].url]).action, .connect)
    }

    func testAMistypedURLIsShownButAnUnusedDefaultIsNot() throws {
        let typo = try failure("typo", .down)
        assert(step([typo], urls: [typo.url]), says: "No node responds.\nhttp://typo:12345: connection refused.")
        assert(step(healthy + [typo], urls: [typo.url]), says: "http://typo:12345: connection refused.")
        XCTAssertFalse(step(healthy + [typo]).text.contains("typo"))
    }

    func testARestoreWithoutAMemberListFirstAsksForTheOtherNodes() throws {
        let restore = step([try failure("a", .gone), try failure("b", .gone)], urls: [], lost: ["a", "b"])
        XCTAssertEqual(restore.action, .restore)
        assert(
            restore,
            says: "only http://a:12345 and http://b:12345 were tried.\nNext: ask again with a --url for every other",
            "\nOnly if the cluster has no other node, restore"
        )
    }

    func testTheNodeWithAnotherSecretIsNamed() throws {
        var reports = healthy
        reports[2] = try failure("c", .denying)
        for result in [step(reports), step(reports, lost: ["c"])] {
            XCTAssertEqual(result.action, .correct)
            XCTAssertEqual(result.nodes, ["c"])
            assert(result, says: "a is the primary. b runs. c denies access.\n", "Next: correct c, because a and b")
            XCTAssertFalse(result.text.contains("--lost"), result.text)
        }
        reports[1] = try failure("b", .denying)
        assert(step(reports), says: "Next: correct the credentials.")
    }

    func testStepsNameTheDutiesThatTheyCause() {
        let joinList = "--join for each address: see \"Give every node the join list\" in docs/operate/recovery.md."
        let revocations = "revocations and message deletions: see \"After a loss\""
        assert(step([report(voters[1])], lost: ["a", "c"]), says: joinList, revocations)
        assert(step([], lost: ["b", "c"], stopped: [voters[0].line]), says: joinList, revocations)
        assert(step([], lost: ["b"]), says: joinList, revocations)
        assert(step(healthy.dropLast(), lost: ["c"]), says: "remove --rejoin: see \"Replace a node\"")
    }

    func testARunningNodeIsNotDescribedAsLost() {
        assert(step(healthy, lost: ["c"]), says: "a is the primary. b and c run.\n", "don't name c as lost")
    }

    func testVotersWithoutAPrimaryDoNotReachEachOther() {
        assert(step(voters.map { report($0) }), says: "Enough voters run for an election, but they don't reach each")
    }
}
