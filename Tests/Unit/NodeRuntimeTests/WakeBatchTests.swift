import TandemThreads
import XCTest

final class WakeBatchTests: XCTestCase {
    private final class Queue: Wakeable {
        var (wakeUps, runs) = (0, 0)

        func wakeReceiver() { wakeUps += 1 }
        func runReceiver() { runs += 1 }
    }

    func testReceiversRunOnTheSendersThreadOnlyIfTheBatchAllowsIt() {
        let queue = Queue()
        WakeBatch().collect { WakeBatch.wake(queue) }
        WakeBatch.wake(queue)
        XCTAssertEqual([queue.wakeUps, queue.runs], [2, 0])
        WakeBatch(runsReceivers: true).collect { WakeBatch.wake(queue) }
        XCTAssertEqual([queue.wakeUps, queue.runs], [2, 1])
    }

    func testEachReceiverWakesOnceAtTheEndOfABatch() {
        let (batch, first, second) = (WakeBatch(), Queue(), Queue())
        batch.collect {
            for queue in [first, second, first] { WakeBatch.wake(queue) }
            XCTAssertEqual([first.wakeUps, second.wakeUps], [0, 0])
        }
        batch.collect {}
        XCTAssertEqual([first.wakeUps, second.wakeUps], [1, 1])
        WakeBatch.wake(first)
        XCTAssertEqual(first.wakeUps, 2)
    }
}
