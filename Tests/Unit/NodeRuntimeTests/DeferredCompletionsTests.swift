import Synchronization
import XCTest

@testable import TandemNodeRuntime

final class DeferredCompletionsTests: XCTestCase {
    private let told = ToldNumbers()

    func testCompletionsCalledDuringAReplicaTurnRunWhenItEnds() {
        let answers = DeferredCompletions()
        let answer = answers.holding(told.note)
        answer(1)
        XCTAssertEqual(told.all, [1], "no turn is under way")
        answers.beginTurn()
        answer(2)
        answer(3)
        XCTAssertEqual(told.all, [1])
        answers.endTurn()
        XCTAssertEqual(told.all, [1, 2, 3])
        answer(4)
        XCTAssertEqual(told.all, [1, 2, 3, 4])
    }
}

private final class ToldNumbers: Sendable {
    private let numbers = Mutex<[Int]>([])

    func note(_ number: Int) { numbers.withLock { $0.append(number) } }

    var all: [Int] { numbers.withLock { $0 } }
}
