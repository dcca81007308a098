import Foundation
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStateMachine
import XCTest

@testable import TandemNodeRuntime

/// What a search for a text reads, on a real node.
final class SearchCostTests: XCTestCase {
    private var cluster: LocalCluster!
    private var replica: NodeRuntime!
    private let noise = Array(repeating: "noise", count: 1000)

    override func setUpWithError() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        replica = try XCTUnwrap(cluster.primary().running?.replica)
    }

    override func tearDownWithError() throws { try cluster?.tearDown() }

    /// Every 97th message has the word, and its position. Returns once the index has them.
    private func store(to recipients: [String], bytes: (String) -> Int = { _ in 100 }) throws {
        let replica: NodeRuntime = replica
        let messageCount = replica.status.messageCount + UInt64(recipients.count)
        let drafts = recipients.enumerated().map { position, recipient in
            let content = position % 97 == 0 ? "Word \(position)" : String(repeating: "x", count: bytes(recipient))
            return Draft(sender: "sender", recipient: recipient, content: content)
        }
        for start in stride(from: 0, to: drafts.count, by: 500) {
            let payloads = Command.unstampedPayloads(of: Array(drafts[start...].prefix(500)))
            let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
            guard case .committed = outcome else { return XCTFail("\(outcome)") }
        }
        try cluster.eventually("the messages are indexed") { () -> Bool? in
            let status = replica.status
            let indexed = replica.reader.indexer?.position.rawValue ?? 0
            return status.messageCount == messageCount && indexed >= status.appliedIndex ? true : nil
        }
    }

    /// Removes all but one message to `noise`, so that compaction carries most others. Waits for the index.
    private func carryAllButNoise(of recipients: [String]) throws {
        var rule = RetentionRule(name: "noise", recipient: "noise", isPrefix: false)
        // With an age limit, a pass could begin before the newest noise is old enough, and no other would follow.
        rule.limits.maxMessages = 1
        let replica: NodeRuntime = replica
        let keptCount = recipients.count { $0 != "noise" } + 1
        XCTAssertEqual(try cluster.wait { [rule] in replica.retain(.setRule(rule), completion: $0) }, .set)
        try cluster.eventually("the carried messages are indexed") { () -> Bool? in
            let status = replica.status
            let isCarried = status.messageCount == keptCount && status.oldestIndex > keptCount
            return isCarried && replica.reader.indexer?.position.rawValue ?? 0 >= status.appliedIndex ? true : nil
        }
    }

    /// Reads all steps on this thread, and checks what they find.
    private func search(
        _ filter: MessageFilter,
        among recipients: [String],
        order: MessageQuery.Order,
        limit: Int = 1000,
        scanBytesMax: Int? = nil
    ) throws -> [QueryResult] {
        var query = MessageQuery(filter, after: 0, through: replica.status.appliedIndex, order: order, limit: limit)
        query.contains = "word"
        query.scanBytesMax = scanBytesMax
        var steps: [QueryResult] = []
        while steps.last?.more ?? true {
            let step = try replica.reader.readPage(query)
            steps.append(step)
            if order == .ascending { query.after = step.scannedThrough }
            if order == .descending { query.through = step.scannedThrough - 1 }
        }
        let positions = stride(from: 0, to: recipients.count, by: 97)
        let expected = positions.filter { filter.includes(recipient: recipients[$0]) }.map { "Word \($0)" }
        XCTAssertFalse(expected.isEmpty)
        XCTAssertEqual(steps.flatMap(\.messages).map(\.content), order == .ascending ? expected : expected.reversed())
        return steps
    }

    private func prefix(_ text: ExactText) -> MessageFilter {
        var filter = MessageFilter()
        filter.recipientPrefix = text
        return filter
    }

    private func scannedBytes(_ steps: [QueryResult]) -> Int { steps.reduce(0) { $0 + $1.scannedBytes } }

    /// How many system calls of this thread have read from a file.
    private func readCount() throws -> Int { try ioCounter("syscr") }

    private func ioCounter(_ name: String) throws -> Int {
        let file = try FileHandle(forReadingFrom: URL(filePath: "/proc/thread-self/io"))
        let lines = String(decoding: try XCTUnwrap(file.readToEnd()), as: UTF8.self).split(separator: "\n")
        let line = try XCTUnwrap(lines.first { $0.hasPrefix("\(name): ") })
        return try XCTUnwrap(Int(line.dropFirst("\(name): ".count)))
    }

    private func corruptMessage(with text: String) throws {
        let files = URL(filePath: try cluster.primary().path + "/log")
        var corruptCount = 0
        for file in try FileManager.default.contentsOfDirectory(at: files, includingPropertiesForKeys: nil) {
            guard let place = try Data(contentsOf: file).firstRange(of: Data(text.utf8)) else { continue }
            let handle = try FileHandle(forUpdating: file)
            try handle.seek(toOffset: UInt64(place.lowerBound))
            try handle.write(contentsOf: Data("w".utf8))
            try handle.close()
            corruptCount += 1
        }
        XCTAssertEqual(corruptCount, 1)
    }

    func testSparsePrefixWithManyNamesDoesNotPayForItsNeighbor() throws {
        // The tenant has most of the entries, including the newest and the oldest, but few of the bytes.
        let tenant = (0..<300).map { "tenant/\($0)" }
        let recipients = tenant + repeatElement("neighbor", count: 100) + tenant
        try store(to: recipients) { $0 == "neighbor" ? 20_000 : 100 }
        for order in MessageQuery.Order.allCases {
            let steps = try search(prefix("tenant/"), among: recipients, order: order)
            XCTAssertEqual(steps.count, 1)
            XCTAssertLessThan(scannedBytes(steps), 600 * 200)
        }
    }

    func testPrefixPaysOnlyForItsShareOfTheLog() throws {
        let recipients = (0..<9000).map { $0 % 30 == 0 ? "small/\($0)" : "large/\($0 % 400)" }
        try store(to: recipients)
        for order in MessageQuery.Order.allCases {
            let all = try scannedBytes(search(MessageFilter(), among: recipients, order: order))
            let large = try scannedBytes(search(prefix("large/"), among: recipients, order: order))
            let small = try scannedBytes(search(prefix("small/"), among: recipients, order: order))
            XCTAssertEqual(small, all / 30, accuracy: all / 300)
            XCTAssertEqual(large + small, all, accuracy: all / 1000)
        }
    }

    func testPrefixWithManyNamesAndManyShortMessagesIsScanned() throws {
        let recipients = (0..<6000).map { $0 % 2 == 0 ? "tenant/\($0)" : "neighbor" }
        try store(to: recipients) { $0 == "neighbor" ? 4000 : 10 }
        for order in MessageQuery.Order.allCases {
            let steps = try search(prefix("tenant/"), among: recipients, order: order)
            XCTAssertGreaterThan(steps.count, 1, "a lookup would have found all of its messages in one step")
            XCTAssertLessThan(scannedBytes(steps), 3000 * 100)
        }
    }

    func testPrefixWithManyNamesAndFewMessagesIsLookedUp() throws {
        let recipients = (0..<1200).map { $0 % 4 == 0 ? "tenant/\($0)" : "neighbor" }
        try store(to: recipients) { $0 == "neighbor" ? 40_000 : 10 }
        for order in MessageQuery.Order.allCases {
            let bytesBefore = try ioCounter("rchar")
            XCTAssertEqual(try search(prefix("tenant/"), among: recipients, order: order).count, 1)
            XCTAssertLessThan(try ioCounter("rchar") - bytesBefore, 900 * 40_000 / 2)
        }
    }

    func testSearchOfAUnionFindsTheParticipantOutsideThePrefix() throws {
        let recipients = (0..<600).map { $0 % 2 == 0 ? "room/\($0)" : $0 % 3 == 0 ? "alice" : "bob" }
        try store(to: recipients)
        var filter = prefix("room/")
        filter.participants = ["alice"]
        var query = MessageQuery(filter, after: 0, through: replica.status.appliedIndex, limit: 100)
        query.contains = "word"
        let found = try replica.reader.readPage(query).messages.map(\.content)
        XCTAssertEqual(found, [0, 194, 291, 388, 582].map { "Word \($0)" })
    }

    func testSparsePrefixIsLookedUpAmongCarriedMessages() throws {
        let recipients = (0..<4000).map { ["noise", "neighbor", "tenant/\($0 % 800)", "tenant/\($0 % 800)"][$0 % 4] }
        try store(to: recipients) { ["noise": 16_000, "neighbor": 3000][$0] ?? 10 }
        try carryAllButNoise(of: recipients)
        for order in MessageQuery.Order.allCases {
            XCTAssertLessThan(try scannedBytes(search(prefix("tenant/"), among: recipients, order: order)), 1 << 20)
            let steps = try search(prefix("neighbor"), among: recipients, order: order, scanBytesMax: 100_000)
            XCTAssertLessThan(steps.map(\.scannedBytes).max() ?? 0, 110_000)
        }
    }

    func testBlocksOfACompactionDoNotCountAsScanned() throws {
        let recipients = (0..<9000).map { $0 % 10 == 1 ? "neighbor" : "large/\($0 % 400)" } + noise
        try store(to: recipients) { $0 == "noise" ? 16_000 : 100 }
        try carryAllButNoise(of: recipients)
        try store(to: Array(recipients.prefix(500)))
        // The range has few messages, and between them the entries with the blocks of all carried ones.
        func scannedBytes(of filter: MessageFilter) throws -> Int {
            var query = MessageQuery(filter, after: 8500, through: replica.status.appliedIndex, limit: 1000)
            query.contains = "word"
            return try replica.reader.readPage(query).scannedBytes
        }
        let all = try scannedBytes(of: MessageFilter())
        let keptNoiseBytes = 16_000
        XCTAssertEqual(try scannedBytes(of: prefix("large/")), (all - keptNoiseBytes) * 9 / 10, accuracy: all / 50)
        XCTAssertLessThan(all, 1000 * 1000)
    }

    func testNearbyCarriedMessagesOfARecipientAreReadTogether() throws {
        let recipients = (0..<12_000).map { $0 % 2 == 0 ? "mail" : "news" } + noise
        try store(to: recipients) { $0 == "noise" ? 16_000 : 100 }
        try carryAllButNoise(of: recipients)
        let mail = MessageFilter(recipient: "mail")
        for order in MessageQuery.Order.allCases {
            let readsBefore = try readCount()
            let steps = try search(mail, among: recipients, order: order)
            XCTAssertLessThan(try readCount() - readsBefore, 600)
            XCTAssertLessThan(scannedBytes(steps), 6000 * 200, "other recipients' messages are free")
            _ = try search(mail, among: recipients, order: order, limit: 7)
        }
    }

    func testCorruptMessageOfAnotherRecipientDoesNotFailASearch() throws {
        let recipients = (0..<400).map { $0 % 2 == 0 ? "mail" : "news" }
        try store(to: recipients)
        try corruptMessage(with: "Word 97")
        for order in MessageQuery.Order.allCases {
            _ = try search(MessageFilter(recipient: "mail"), among: recipients, order: order)
        }
    }

    func testCorruptMessageOutsideAPrefixDoesNotFailASearch() throws {
        let recipients = ["tenant/a", "neighbor", "tenant/b"]
        try store(to: recipients) { $0 == "neighbor" ? 200 : 10 }
        try corruptMessage(with: String(repeating: "x", count: 200))
        for order in MessageQuery.Order.allCases { _ = try search(prefix("tenant/"), among: recipients, order: order) }
    }

    func testNearbyMessagesOfARecipientAreReadTogether() throws {
        let recipients = (0..<12_000).map { $0 % 2 == 0 ? "mail" : "news" }
        try store(to: recipients)
        let mail = MessageFilter(recipient: "mail")
        for order in MessageQuery.Order.allCases {
            let all = try scannedBytes(search(MessageFilter(), among: recipients, order: order))
            let readsBefore = try readCount()
            let steps = try search(mail, among: recipients, order: order)
            XCTAssertLessThan(try readCount() - readsBefore, 600)
            XCTAssertEqual(scannedBytes(steps), all / 2, accuracy: all / 50, "other recipients' messages are free")
            _ = try search(mail, among: recipients, order: order, limit: 7)
        }
    }

    func testStepsOfSmallMessagesEndAtTheirByteLimit() throws {
        // The gaps between the recipient's messages vary, so some are read together and others alone.
        let recipients = (0..<2000).map { $0 % 50 < 20 || $0 % 50 == 35 ? "mail" : "news" }
        try store(to: recipients)
        for filter in [MessageFilter(), MessageFilter(recipient: "mail")] {
            for order in MessageQuery.Order.allCases {
                let steps = try search(filter, among: recipients, order: order, scanBytesMax: 10_000)
                for step in steps.dropLast() { XCTAssertEqual(step.scannedBytes, 10_100, accuracy: 100) }
                XCTAssertGreaterThan(steps.count, 8)
            }
        }
    }
}
