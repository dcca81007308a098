import TandemBroker
import TandemMessageQueries
import XCTest

final class PageBuilderTests: XCTestCase {
    func testPageEndsAtTheMessageLimit() {
        var builder = PageBuilder(query: query(through: 10, limit: 2))
        builder.take(message(3))
        XCTAssertFalse(builder.isFull)
        builder.take(message(5))
        XCTAssertTrue(builder.isFull)
        XCTAssertFalse(builder.isDone)
        builder.skip(to: 6)
        builder.take(message(7))
        XCTAssertTrue(builder.isDone)
        XCTAssertEqual(builder.page.messages.map(\.id), [3, 5])
        XCTAssertEqual(builder.page.scannedThrough, 6)
        XCTAssertTrue(builder.page.more)
    }

    func testFullPageClearsMoreFlagIfNoMatchFollows() {
        var builder = PageBuilder(query: query(through: 10, limit: 1))
        builder.take(message(3))
        builder.skip(to: 10)
        XCTAssertTrue(builder.isFull)
        XCTAssertFalse(builder.page.more)
    }

    func testPageEndsAtTheByteLimit() {
        var builder = PageBuilder(query: query(through: 10, limit: 100, bytesMax: 4))
        builder.take(message(1))
        XCTAssertTrue(builder.isFull)
    }

    func testMoreFlagIsClearedOnceTheRangeIsScanned() {
        var builder = PageBuilder(query: query(through: 10, limit: 2))
        builder.take(message(3))
        builder.skip(to: 10)
        XCTAssertFalse(builder.page.more)
        XCTAssertEqual(builder.page.scannedThrough, 10)
    }

    func testDescendingPageScansFromNewestToOldest() {
        var builder = PageBuilder(query: query(through: 10, order: .descending, limit: 2))
        XCTAssertEqual(builder.page.scannedThrough, 11)
        builder.take(message(9))
        builder.skip(to: 6)
        builder.take(message(5))
        XCTAssertTrue(builder.isFull)
        XCTAssertEqual(builder.remaining, 1...4)
        XCTAssertEqual(builder.page.scannedThrough, 5)
        XCTAssertTrue(builder.page.more)
        builder.skip(to: 1)
        XCTAssertFalse(builder.page.more)
        XCTAssertEqual(builder.page.scannedThrough, 1)
    }

    func testGapEndsAtTheLastRemovedMessage() {
        var builder = PageBuilder(query: query(through: 100, limit: 10))
        builder.lastRemoved = 50
        builder.take(message(53))
        XCTAssertEqual(builder.page.forgottenThrough, 50)
    }

    func testGapIsReportedOnlyAfterOlderRetainedMessagesAreRead() {
        func page(after: UInt64, limit: Int = 10) -> QueryResult {
            var query = MessageQuery(after: after, through: 100, limit: limit)
            query.endsBeforeGap = true
            var builder = PageBuilder(query: query)
            builder.lastRemoved = 50
            builder.hasSurvivors = true
            for id in [5, 7, 60] as [UInt64] where id > after && !builder.isDone { builder.take(message(id)) }
            if !builder.isDone { builder.skip(to: 100) }
            return builder.page
        }
        XCTAssertEqual(page(after: 4).messages.map(\.id), [5, 7])
        XCTAssertEqual([page(after: 4).scannedThrough, page(after: 4).forgottenThrough], [7, nil])
        XCTAssertEqual([page(after: 4, limit: 1).precedesGap, page(after: 4).more], [true, true])
        XCTAssertEqual([page(after: 7).forgottenThrough, page(after: 50).forgottenThrough], [50, nil])
    }

    func testAGapBeforeACutoverIsReportedWhicheverMessagesSurvive() {
        let ids: ClosedRange<UInt64> = 1...6
        for mask in 0..<64 {
            let survivors = ids.filter { mask >> ($0 - 1) & 1 == 1 }
            for limit in 1...7 {
                var query = MessageQuery(after: 0, through: ids.upperBound, limit: limit)
                (query.endsBeforeGap, query.endsEarly) = (true, true)
                var received: [UInt64] = []
                var lastGap: UInt64?
                for _ in ids where query.after < query.through {
                    var builder = PageBuilder(query: query)
                    (builder.lastRemoved, builder.hasSurvivors) = (50, true)
                    for id in survivors where id > query.after && !builder.isDone { builder.take(message(id)) }
                    if !builder.isDone { builder.skip(to: query.through) }
                    let page = builder.page
                    if page.forgottenThrough == nil { received += page.messages.map(\.id) }
                    lastGap = page.forgottenThrough ?? lastGap
                    query.after = page.forgottenThrough ?? page.scannedThrough
                }
                XCTAssertEqual(received, survivors, "limit \(limit)")
                XCTAssertEqual(lastGap, ids.last { !survivors.contains($0) }, "\(survivors), limit \(limit)")
            }
        }
    }

    func testEncodedPageHasTheSameMessagesAsADecodedOne() throws {
        var expiring = Draft(sender: "alice", recipient: "bob", content: "late")
        expiring.expires = .at(Timestamp(millisecondsSinceEpoch: 5))
        let drafts = [
            Draft(sender: "alice", recipient: "bob", content: "\"quoted\"\n\u{1F600}"),
            Draft(sender: "alice", recipient: "carol", content: "another recipient"),
            Draft(sender: "alice", recipient: "bob", content: "deleted"), expiring,
            Draft(sender: "", recipient: "bob", content: ""),
        ]
        func page(allowsEncoded: Bool, now: UInt64) throws -> QueryResult {
            var query = MessageQuery(MessageFilter(recipient: "bob"), after: 0, through: 5, limit: 10)
            query.allowsEncoded = allowsEncoded
            var builder = PageBuilder(query: query, now: Timestamp(millisecondsSinceEpoch: now))
            builder.isDeleted = { $0 == 3 }
            for (id, draft) in zip(UInt64(1)..., drafts) {
                _ = try builder.offer(Command.message(draft, hlc: HybridTimestamp(rawValue: id)).payload, id: id)
            }
            return builder.page
        }
        for (now, ids) in [(UInt64(0), [UInt64(1), 4, 5]), (10, [1, 5])] {
            let (encoded, decoded) = (try page(allowsEncoded: true, now: now), try page(allowsEncoded: false, now: now))
            XCTAssertEqual(encoded.encoded.map(\.id), ids)
            XCTAssertEqual(
                encoded.encoded.reduce(into: [UInt8]()) { $0.append(json: $1) },
                decoded.messages.reduce(into: [UInt8]()) { $0.append(json: $1) }
            )
        }
    }

    private func query(
        through: UInt64,
        order: MessageQuery.Order = .ascending,
        limit: Int,
        bytesMax: Int = 1000
    ) -> MessageQuery {
        MessageQuery(after: 0, through: through, order: order, limit: limit, bytesMax: bytesMax)
    }

    private func message(_ id: UInt64) -> Message {
        Message(id: id, sender: "alice", recipient: "bob", content: "12345", hlc: HybridTimestamp(rawValue: id))
    }
}
