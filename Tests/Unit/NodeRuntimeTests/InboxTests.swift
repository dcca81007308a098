import Dispatch
import Synchronization
import TandemRaft
import TandemThreads
import TestSelection
import XCTest

@testable import TandemNodeRuntime

final class InboxTests: XCTestCase {
    func testReceiveReturnsAllElementsInOrder() {
        let inbox = Inbox<Int>()
        for number in 1...3 { inbox.send(number) }
        var taken: [Int] = []
        inbox.receive(into: &taken, until: nil)
        XCTAssertEqual(taken, [1, 2, 3])
    }

    func testReceiveReturnsNothingIfNoElementArrivesByTheDeadline() {
        let inbox = Inbox<Int>()
        var taken: [Int] = []
        let start = Clocks.monotonic()
        inbox.receive(into: &taken, until: start + .milliseconds(5))
        XCTAssertEqual(taken, [])
        XCTAssertGreaterThanOrEqual(Clocks.monotonic().since(start), .milliseconds(5))
        inbox.receive(into: &taken, until: start)
        XCTAssertEqual(taken, [])
    }

    /// Records what the receiver and its substitute take, under one lock, as `ReplicaLoop` does.
    private final class Receiver: InboxSubstitute {
        let inbox = Inbox<Int>()
        let taken = Mutex([Int]())

        func take() -> Int {
            taken.withLock { taken in
                var elements: [Int] = []
                inbox.take(into: &elements)
                taken += elements
                return taken.count
            }
        }

        func handleElements() -> Bool { take() < Self.total }

        static let total = 20_000
    }

    func testElementsStayInOrderIfTheSendersThreadSometimesRunsTheReceiver() {
        let receiver = Receiver()
        receiver.inbox.setSubstitute(receiver)
        defer { receiver.inbox.setSubstitute(nil) }
        let done = expectation(description: "the receiver has seen every element")
        WorkerThread(name: "receiver").start {
            while receiver.take() < Receiver.total { receiver.inbox.wait(until: nil) }
            done.fulfill()
        }
        let (lending, plain) = (WakeBatch(runsReceivers: true), WakeBatch())
        for number in 0..<Receiver.total {
            (number % 100 == 50 ? plain : lending).collect { receiver.inbox.send(number) }
        }
        wait(for: [done], timeout: 60)
        XCTAssertEqual(receiver.taken.withLock { $0 }, Array(0..<Receiver.total))
    }

    func testConcurrentSendersAndShortDeadlinesLoseNoElements() throws {
        try skipUnlessExhaustive()
        let inbox = Inbox<Int>()
        let (senders, each) = (4, 20_000)
        for sender in 0..<senders {
            DispatchQueue(label: "sender-\(sender)").async {
                for number in 0..<each { inbox.send(sender * each + number) }
            }
        }
        var all: [Int] = []
        var taken: [Int] = []
        let giveUp = Clocks.monotonic() + .seconds(30)
        while all.count < senders * each, Clocks.monotonic() < giveUp {
            inbox.receive(into: &taken, until: Clocks.monotonic() + .nanoseconds(Int64(all.count % 7) * 3000))
            all += taken
            taken.removeAll(keepingCapacity: true)
        }
        XCTAssertEqual(all.sorted(), Array(0..<senders * each))
        for sender in 0..<senders {
            let own = all.filter { $0 / each == sender }
            XCTAssertEqual(own, own.sorted())
        }
    }
}
