import Messaging
import SocketTestSupport
import TandemClient
import XCTest

/// The `gap` of a mailbox's page.
final class MailboxGapTests: TandemClientTestCase {
    func testGapOfAnEmptyPageIsReportedWithTheMessagesOfTheNext() async throws {
        let node = try node { _, request in
            if request.line.contains("consumer=bob") {
                return .json(#"{"messages":[],"next":"/messages?after=8","gap":{"through":8},"more":true}"#)
            }
            return .json(#"{"messages":[\#(Message.example(id: 9).json)],"next":"","more":false}"#)
        }
        var gaps: [UInt64] = []
        for name in ["bob", "carol"] {
            let unread = try await client(node.url).consumer(name).unread { gaps.append($0) }
            XCTAssertEqual(unread.map(\.id), [9])
        }
        XCTAssertEqual(gaps, [8])
    }
}
