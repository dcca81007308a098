import TandemAPI
import TandemRaft
import XCTest

@testable import TandemNodeRuntime

final class ProblemLogTests: XCTestCase {
    private let forming = ReplicaStatus.Problem(name: .forming, detail: "Start b.")

    private func unreachable(_ member: NodeID) -> ReplicaStatus.Problem {
        ReplicaStatus.Problem(name: .memberUnreachable, detail: "\(member) does not answer.", member: member)
    }

    private func time(_ seconds: Double) -> Instant { .zero + .milliseconds(Int(seconds * 1000)) }

    func testLastingProblemIsLoggedOnceAtStartAndOnceAtEnd() {
        var log = ProblemLog()
        XCTAssertEqual(log.note([forming], now: time(0)), [])
        XCTAssertEqual(log.note([forming], now: time(0.9)), [])
        let begins = ProblemLog.Line(isOver: false, name: .forming, detail: "Start b.")
        XCTAssertEqual(log.note([forming], now: time(1)), [begins])
        XCTAssertEqual(log.note([.init(name: .forming, detail: "Start b, quickly.")], now: time(2)), [])
        XCTAssertEqual(log.note([], now: time(3)), [ProblemLog.Line(isOver: true, name: .forming)])
        XCTAssertEqual(log.note([], now: time(4)), [])
    }

    func testBriefProblemIsNotLogged() {
        var log = ProblemLog()
        for second in 0..<9 {
            XCTAssertEqual(log.note([forming], now: time(Double(second))), [])
            XCTAssertEqual(log.note([], now: time(Double(second) + 0.5)), [])
        }
    }

    func testProblemsAreTrackedPerMember() {
        var log = ProblemLog()
        _ = log.note([unreachable("b")], now: time(0))
        XCTAssertEqual(log.note([unreachable("b"), unreachable("c")], now: time(1)).map(\.member), ["b"])
        let lines = log.note([unreachable("c")], now: time(2))
        XCTAssertEqual(lines.map(\.member), ["b", "c"])
        XCTAssertEqual(lines.map(\.isOver), [true, false])
    }

    func testFormerPrimaryResolvesOnlyItsOwnProblems() {
        let disk = ReplicaStatus.Problem(name: .diskFilling, detail: "Free disk space.")
        var log = ProblemLog()
        _ = log.note([unreachable("b"), disk], now: time(0))
        XCTAssertEqual(log.note([unreachable("b"), disk], now: time(1)).count, 2)
        log.forgetPrimaryProblems()
        XCTAssertEqual(log.note([], now: time(2)), [ProblemLog.Line(isOver: true, name: .diskFilling)])
    }
}
