import Synchronization
import TandemBroker
import TandemMessageQueries
import XCTest

@testable import TandemNodeRuntime

final class MessageFeedTests: XCTestCase {
    func testAMessageThatExpiredBeforeItWasAppliedIsNotDelivered() {
        let feed = MessageFeed(time: { Timestamp(millisecondsSinceEpoch: 2000) }, isCutOff: { false })
        feed.start()
        let delivered = expectation(description: "messages")
        let subscription = feed.subscribe(MessageFilter()) { news in
            guard case .messages(let new) = news else { return }
            XCTAssertEqual(new.messages.map(\.id), [3])
            delivered.fulfill()
        }
        let messages = [UInt64(1), 3].map { id in
            let expires = Timestamp(millisecondsSinceEpoch: id * 1000)
            return Message(
                id: id,
                sender: "a",
                recipient: "b",
                content: "c",
                hlc: HybridTimestamp(rawValue: id),
                expires: expires
            )
        }
        feed.advance(to: 4, messages)
        wait(for: [delivered], timeout: 30)
        feed.stop()
        XCTAssertEqual(subscription.position(), 4)
    }

    func testWaitingWritesShareADeliveryUpToASizeAndStayInOrder() {
        let feed = MessageFeed(time: { Timestamp(millisecondsSinceEpoch: 0) }, isCutOff: { false })
        let events = Mutex<[String]>([])
        let subscription = feed.subscribe(MessageFilter()) { event in
            switch event {
            case .messages(let new): events.withLock { $0.append("\(new.messages.map(\.id)) to \(new.through)") }
            case .stored(let through): events.withLock { $0.append("log to \(through)") }
            default: break
            }
        }
        for (id, size) in zip(UInt64(1)..., [1, 1, nil, 1, 40_000, 40_000, 1]) {
            let messages = size.map { size in
                let content = String(repeating: "x", count: size)
                let stamp = HybridTimestamp(rawValue: id)
                return [Message(id: id, sender: "a", recipient: "b", content: content, hlc: stamp)]
            }
            feed.advance(to: id, messages)
        }
        feed.start()
        feed.stop()
        let expected = ["log to 0", "[1, 2] to 2", "log to 3", "[4, 5] to 5", "[6, 7] to 7"]
        XCTAssertEqual(events.withLock { $0 }, expected)
        XCTAssertEqual(subscription.position(), 7)
    }
}
