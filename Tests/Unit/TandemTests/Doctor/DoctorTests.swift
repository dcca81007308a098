import ArgumentParser
import Foundation
import TandemClient
import TandemRaft
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport
@testable import tandem

/// The doctor's input and output, and the steps that a settled model never reaches.
final class DoctorTests: XCTestCase {
    private let voters: [ModelNode] = {
        let members = ["a", "b", "c"].map { name in
            ListedNode(name: name, kind: .voter, url: ModelNode(name: name).url, incarnation: "1")
        }
        return members.map { ModelNode(name: $0.name, members: members, log: [1, 1, 1], commit: 2) }
    }()

    private func report(_ node: ModelNode, under primary: ModelNode? = nil) -> NodeReport {
        NodeReport(url: node.url, status: node.status(under: primary))
    }

    private func step(_ reports: [NodeReport], earlier: [NodeReport]? = nil, lost: [String] = []) -> RecoveryStep {
        let call = DoctorCall(urls: [voters[1].url], credentials: ["--secret", "my secret"], lost: lost)
        return RecoveryPlanner(reports: reports, earlier: earlier ?? reports, call: call).nextStep
    }

    func testOnlyTheTextOffersToDeclareSilentMembersLost() throws {
        let start = step([report(voters[1])])
        let again = "  tandem doctor --url http://b:12345 --secret 'my secret'"
        XCTAssertTrue(start.text.hasPrefix("There is no primary. b runs. a and c don't respond.\n"), start.text)
        XCTAssertTrue(start.text.hasSuffix(again + " --lost a --lost c"), start.text)
        let json = try JSONLine.text(of: start)
        XCTAssertTrue(json.contains(#""mayLose":null,"nodes":["a","c"]"#), json)
        XCTAssertEqual(start.commands, [["tandem", "doctor", "--url", "http://b:12345", "--secret", "my secret"]])
    }

    func testAForcedPromotionSavesTheSurvivorFirst() throws {
        let promotion = step([report(voters[1])], lost: ["a", "c"])
        XCTAssertEqual(promotion.commands.map { $0[1] }, ["backup", "promote", "doctor"])
        XCTAssertTrue(promotion.needsAdmin)
        XCTAssertFalse(step([report(voters[1])]).needsAdmin)
        XCTAssertTrue(promotion.commands.allSatisfy { $0.contains("my secret") })
        XCTAssertTrue(try JSONLine.text(of: promotion).contains(#""mayLose":{"after":2,"unreadableEntries":false}"#))
    }

    func testWrongStatementsAreCorrected() {
        let responding = step([report(voters[1])], lost: ["a", "b", "c"])
        XCTAssertEqual(responding.action, .correct)
        XCTAssertEqual(responding.nodes, ["b"])

        var follower = report(voters[1], under: voters[0])
        follower.status?.members[0].reachable = true
        XCTAssertEqual(step([follower], lost: ["a", "c"]).nodes, ["a"], "b still follows it")

        let denial = NodeReport(url: voters[0].url, error: "no", denial: TandemError(.rejected, "no"))
        XCTAssertEqual(step([report(voters[1]), denial], lost: ["a", "c"]).action, .correct)
    }

    func testAMemberThatOnlyThisMachineCannotReachIsNotStarted() {
        var primary = report(voters[0], under: voters[0])
        primary.status?.members[1].reachable = true
        primary.status?.members[2].reachable = true
        XCTAssertEqual(step([primary]).action, .connect)
        XCTAssertEqual(step([primary]).nodes, ["b", "c"])

        var backup = report(voters[1], under: voters[0])
        backup.status?.members[0].reachable = true
        var earlier = backup
        earlier.status?.lastIndex = 2
        let underTraffic = step([backup], earlier: [earlier])
        XCTAssertEqual(underTraffic.action, .connect)
        XCTAssertTrue(underTraffic.text.hasPrefix("No primary responds."), underTraffic.text)

        primary.status?.members[2].reachable = false
        XCTAssertEqual(step([primary, backup]).action, .start)
    }

    func testHidingCredentialsLeavesTheCommandOfAStoppedNodeIntact() throws {
        let referral = try XCTUnwrap(voters[0].line.referral)
        XCTAssertTrue(referral.contains("@http://"), referral)
        XCTAssertEqual(referral.withoutCredentials, referral)
    }

    func testTheAddressThatASalvageStoresIsNeverAsked() throws {
        let placeholder = "http://127.0.0.1:0"
        var line = voters[0].line
        line.url = placeholder
        line.members[0].url = placeholder
        XCTAssertFalse(try XCTUnwrap(line.referral).contains("--url \(placeholder)"))

        let call = DoctorCall(urls: [voters[1].url], lost: ["b", "c"], stopped: [line])
        let salvage = RecoveryPlanner(reports: [], earlier: [], call: call).nextStep
        XCTAssertEqual(salvage.action, .salvage)
        XCTAssertFalse(salvage.text.contains("--url \(placeholder)"), salvage.text)
        XCTAssertTrue(salvage.summary.contains("Add the --url of a to the next command."), salvage.summary)
    }

    func testASecondProcessDiffersFromASecondAddress() {
        var second = report(voters[1])
        second.url = "http://elsewhere:12345"
        XCTAssertEqual(step([report(voters[1]), second]).action, .start)
        second.status?.node.uptimeSeconds = 7
        XCTAssertEqual(step([report(voters[1]), second]).action, .correct)
    }

    func testAChangingClusterIsAwaited() {
        var later = voters[1]
        later.log.append(2)
        XCTAssertEqual(step([report(later)], earlier: [report(voters[1])], lost: ["a", "c"]).action, .wait)

        var damaged = voters[0]
        damaged.holes = [1]
        var newPeer = report(voters[1])
        newPeer.status?.node.uptimeSeconds = 1
        XCTAssertEqual(step([report(damaged), newPeer], lost: ["c"]).action, .wait)
    }

    func testANodeThatOnlyTheSecondSurveyFoundIsAskedDirectlyNextTime() {
        let wait = step([report(voters[1]), report(voters[2])], earlier: [report(voters[1])])
        XCTAssertEqual(wait.action, .wait)
        XCTAssertEqual(wait.commands.last?.contains(voters[2].url), true)
    }

    func testAPrimaryOfAnotherClusterReplacesNoNode() {
        var stranger = report(voters[0], under: voters[0])
        stranger.status?.cluster.id = "c2"
        XCTAssertEqual(step([stranger, report(voters[1])]).action, .choose)
    }

    func testAnOldVoterOfAPairIsRestoredBecauseItsPromotionWouldSkipNoIDs() {
        var old = voters[1]
        old.members.removeLast()
        var witness = voters[2]
        witness.members[2].kind = .witness
        witness.log += [1, 1]
        witness.commit = 5
        let restore = step([report(old), report(witness)], lost: ["a"])
        XCTAssertEqual(restore.commands.map { $0[1] }, ["backup", "restore", "doctor"])
    }

    func testTextFromANodeStaysText() {
        var hostile = report(voters[1])
        hostile.status?.members[0].id = "$(reboot)\u{1B}[2J"
        let text = step([hostile]).text
        XCTAssertTrue(text.contains(#"--lost '$(reboot)\u{1b}[2J'"#), text)
        XCTAssertFalse(text.contains("\u{1B}"))
    }

    func testALineIsAcceptedOnlyIfItIsComplete() throws {
        let line = voters[0].line
        XCTAssertEqual(try StoppedNode(parsing: line.text), line)
        XCTAssertEqual(try StoppedNode(parsing: " " + line.text.replacing(",", with: ",\r\n ")), line)
        for length in 0..<line.text.count {
            XCTAssertThrowsError(try StoppedNode(parsing: String(line.text.prefix(length))))
        }
    }

    func testInvalidOptionsAreUsageErrors() {
        let extras = ["epoch=-1", "lastIndex=5", "id=b", "color=red", "voter=b", "url=ftp://b", "kind=chief"]
        let invalid =
            extras.map { ["--stopped", "id=a,fault=corrupt,\($0)"] }
            + [["--lost", "a,b"], ["--lost", "a", "--stopped", "id=a,fault=stale"]]
        for arguments in invalid {
            XCTAssertThrowsError(try Tandem.parseAsRoot(["doctor"] + arguments), "\(arguments)") { error in
                XCTAssertEqual(ExitStatus(of: error, parsedBy: Tandem.self), .usage)
            }
        }
    }
}
