import Foundation
import TandemBroker
import TandemConsumers
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TandemStateMachine
import TandemStorage
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Reads of carried messages on real nodes, compared with the messages that were sent.
final class CarriedReadTests: XCTestCase {
    private var cluster: LocalCluster!

    override func tearDownWithError() throws { try cluster?.tearDown() }

    private func change(_ change: RetentionChange) throws {
        try cluster.eventually("the change is made") { () -> Bool? in
            guard let replica = try? cluster.primary().running?.replica else { return nil }
            return (try? cluster.wait { replica.retain(change, completion: $0) }) == .set ? true : nil
        }
    }

    /// Sends 4 KiB messages. Every third is for one of a few users, and the others are noise.
    private func fill() throws -> [Message] {
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        let drafts = (0..<600).map { number in
            let recipient = number % 3 > 0 ? "noise" : number == 300 ? "rare" : "user \(number % 4)"
            let content = "\(number) " + String(repeating: "x", count: 4096)
            var draft = Draft(sender: "sender \(number % 5)", recipient: recipient, content: content)
            draft.attributes = ["parity": "\(number % 2)", "third": "\(number % 3)"]
            if number % 7 == 0 { draft.group = "group \(number / 300)" }
            return draft
        }
        for start in stride(from: 0, to: drafts.count, by: 20) {
            let payloads = Command.unstampedPayloads(of: Array(drafts[start..<start + 20]))
            let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
            guard case .committed = outcome else { throw ReadFailure.storage("\(outcome)") }
        }
        return try list(on: cluster.primary(), limit: 1000).filter { $0.recipient != "noise" }
    }

    private func removeNoise(leaving count: Int, on nodes: [LocalCluster.Node]) throws {
        var rule = RetentionRule(name: "noise", recipient: "noise", isPrefix: false)
        rule.limits.maxAge = 1
        try change(.setRule(rule))
        try waitUntilTrimmed(count, on: nodes)
    }

    private func waitUntilTrimmed(_ count: Int, on nodes: [LocalCluster.Node]) throws {
        try cluster.eventually("the noise is removed") { () -> Bool? in
            let statuses = nodes.compactMap { $0.running?.replica.status }
            return statuses.allSatisfy { $0.messageCount == count && $0.oldestIndex > 1 && $0.isReady } ? true : nil
        }
    }

    /// Follows the pages as a client follows `next` links.
    private func list(
        on node: LocalCluster.Node,
        _ filter: MessageFilter = MessageFilter(),
        order: MessageQuery.Order = .ascending,
        limit: Int = 37
    ) throws -> [Message] {
        let replica = try XCTUnwrap(node.running?.replica)
        let query = MessageQuery(filter, after: 0, through: replica.status.appliedIndex, order: order, limit: limit)
        return try pages(of: query, on: replica.reader).flatMap(\.messages)
    }

    private func pages(of query: MessageQuery, on reader: MessageReader) throws -> [QueryResult] {
        var query = query
        var pages: [QueryResult] = []
        while true {
            let page = try cluster.wait { [query] in reader.page(query, completion: $0) }.get()
            pages.append(page)
            guard page.more else { return pages }
            if query.order == .ascending {
                query.after = page.scannedThrough
            } else {
                query.through = page.scannedThrough - 1
            }
        }
    }

    func testLaneOfASharedGroupHasOnlyItsOwnMessagesBeforeAndAfterCompaction() throws {
        try skipUnlessExhaustive()
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let survivors = try fill()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        let lane = try XCTUnwrap(survivors.first?.lane)
        for isCompacted in [false, true] {
            if isCompacted { try removeNoise(leaving: survivors.count, on: cluster.nodes) }
            let last = replica.status.appliedIndex
            try cluster.eventually("the index is complete") {
                replica.reader.indexer?.position.rawValue ?? 0 >= last ? true : nil
            }
            for filter in [MessageFilter(recipient: "user 0"), MessageFilter(recipient: "user 1", sender: "sender 4")] {
                var query = MessageQuery(filter, after: 0, through: last, limit: 3)
                query.lane = lane
                let expected = survivors.filter { $0.lane == lane && filter.matches($0) }.prefix(3)
                XCTAssertEqual(try replica.reader.readPage(query).messages.map(\.id), expected.map(\.id))
            }
        }
    }

    func testSearchStepsAreBoundedInBytesInEverySource() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        let filler = String(repeating: "x", count: 128 << 10)
        for recipient in ["noise"] + repeatElement("user", count: 12) {
            let drafts = (0..<9).map { Draft(sender: "s", recipient: recipient, content: $0 == 4 ? "Word" : filler) }
            let payloads = Command.unstampedPayloads(of: drafts)
            _ = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
        }
        try cluster.eventually("the messages are indexed") { () -> Bool? in
            let status = replica.status
            let indexed = replica.reader.indexer?.position.rawValue ?? 0
            return status.messageCount == 13 * 9 && indexed >= status.appliedIndex ? true : nil
        }
        let last = replica.status.appliedIndex
        for isCompacted in [false, true] {
            if isCompacted { try removeNoise(leaving: 12 * 9, on: cluster.nodes) }
            let newest = replica.status.appliedIndex
            try cluster.eventually("the blocks are indexed") {
                replica.reader.indexer?.position.rawValue ?? 0 >= newest ? true : nil
            }
            for filter in [MessageFilter(), MessageFilter(recipient: "user")] {
                for order in MessageQuery.Order.allCases {
                    var query = MessageQuery(filter, after: 0, through: last, order: order, limit: 100)
                    query.contains = "word"
                    let steps = try pages(of: query, on: replica.reader)
                    let expected = try list(on: cluster.primary(), filter, order: order).filter { $0.content == "Word" }
                    XCTAssertEqual(steps.flatMap(\.messages).map(\.id), expected.map(\.id))
                    XCTAssertLessThan(steps.map(\.scannedBytes).max() ?? 0, 10 << 20)
                    XCTAssertGreaterThanOrEqual(steps.reduce(0) { $0 + $1.scannedBytes }, 12 << 20)
                    for bytesMax in [0, 300 << 10] {
                        query.scanBytesMax = bytesMax
                        let steps = try pages(of: query, on: replica.reader)
                        XCTAssertEqual(steps.flatMap(\.messages).map(\.id), expected.map(\.id))
                        XCTAssertLessThan(steps.map(\.scannedBytes).max() ?? 0, bytesMax + (129 << 10))
                    }
                }
            }
        }
    }

    func testConversationsSurviveCompaction() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let survivors = try fill()
        try removeNoise(leaving: survivors.count, on: cluster.nodes)
        for names in [["user 1"], ["sender 2"], ["sender 1", "user 0"], ["user 0", "user 1"]] {
            var filter = MessageFilter()
            filter.participants = names.map { ExactText($0) }
            let expected = survivors.filter { Set(names).isSubset(of: [$0.sender, $0.recipient]) }.map(\.id)
            XCTAssertEqual(try list(on: cluster.primary(), filter, limit: 7).map(\.id), expected)
            XCTAssertEqual(try list(on: cluster.primary(), filter, order: .descending).map(\.id), expected.reversed())
        }
    }

    func testUnionsSurviveCompactionAndReplacedMarkersAreNoGap() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let count = try fill().count + 1
        var rule = RetentionRule(name: "markers", recipient: "noise", isPrefix: false)
        rule.limits.maxMessages = 1
        try change(.setRule(rule))
        try waitUntilTrimmed(count, on: cluster.nodes)
        let node = try cluster.primary()
        let stored = try list(on: node)
        var named = MessageFilter()
        named.participants = ["sender 1"]
        var prefixed = named
        named.recipients = ["rare", "user 0"]
        prefixed.recipientPrefix = "r"
        for (filter, recipients) in [(named, ["rare", "user 0"]), (prefixed, ["rare"])] {
            let expected = stored.filter { $0.sender == "sender 1" || recipients.contains($0.recipient) }.map(\.id)
            XCTAssertEqual(try list(on: node, filter, limit: 7).map(\.id), expected)
            XCTAssertEqual(try list(on: node, filter, order: .descending).map(\.id), expected.reversed())
        }
        let reader = try XCTUnwrap(node.running?.replica.reader)
        XCTAssertEqual(try reader.snapshot().contents.lastRemoved(matching: named), 0)
        XCTAssertGreaterThan(try reader.snapshot().contents.lastRemoved(matching: MessageFilter(recipient: "noise")), 0)

        // The participant has written to these recipients, but only a union that has them misses their messages.
        named.recipients = ["rare"]
        rule = RetentionRule(name: "texts", recipient: "user ", isPrefix: true)
        rule.limits.maxAge = 1
        try change(.setRule(rule))
        try waitUntilTrimmed(stored.count { !$0.recipient.hasPrefix("user ") }, on: cluster.nodes)
        let contents = try reader.snapshot().contents
        XCTAssertEqual([named, prefixed].map { contents.lastRemoved(matching: $0) }, [0, 0])
        named.recipients = ["rare", "user 0"]
        prefixed.recipientPrefix = "u"
        for filter in [named, prefixed] { XCTAssertGreaterThan(contents.lastRemoved(matching: filter), 0) }
    }

    func testUnionWithMoreNamesThanTheIndexLooksUpHasBothParts() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let node = try cluster.primary()
        let replica = try XCTUnwrap(node.running?.replica)
        let rooms = (0...IndexPlan.namesMax).map { "room \($0)" }
        let drafts = (["b", "a"] + rooms).map { Draft(sender: "s", recipient: $0, content: "") }
        let payloads = Command.unstampedPayloads(of: drafts)
        _ = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
        try cluster.eventually("the index is complete") { () -> Bool? in
            let indexed = replica.reader.indexer?.position.rawValue ?? 0
            return replica.status.messageCount == drafts.count && indexed >= replica.status.appliedIndex ? true : nil
        }
        var filter = MessageFilter()
        filter.participants = ["a"]
        filter.recipientPrefix = "room "
        XCTAssertEqual(try list(on: node, filter).map(\.recipient), ["a"] + rooms)
    }

    func testSearchOfTheUsageLedgerFindsAllStoredMessagesOrGivesUp() throws {
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let survivors = try fill()
        let node = try cluster.primary()
        let replica = try XCTUnwrap(node.running?.replica)
        let original = try replica.reader.snapshot().contents
        func search(in contents: LogContents, limit: Int = 1000) -> [UInt64]? {
            let filter = MessageFilter(recipient: "user 1")
            let last = survivors.last?.id ?? 0
            return IndexedSearch(reader: replica.reader).ids(
                matching: filter,
                in: contents,
                through: last,
                limit: limit
            )
        }
        let expected = survivors.filter { $0.recipient == "user 1" }.map(\.id)
        var deleted = IDSet()
        deleted.insert(expected[0])
        replica.reader.hide(deleted)
        XCTAssertEqual(search(in: original), expected)
        XCTAssertNil(search(in: original, limit: expected.count - 1))

        try removeNoise(leaving: survivors.count, on: [node])
        XCTAssertNil(search(in: original))
        let carried = try cluster.eventually("the pass has ended") { () -> [UInt64]? in
            (try? replica.reader.snapshot()).flatMap { search(in: $0.contents) }
        }
        XCTAssertEqual(carried, expected)
    }

    func testNodeStartedFromASnapshotServesCompactedMessagesToEveryKindOfRead() throws {
        try skipUnlessExhaustive()
        cluster = try LocalCluster(3)
        try cluster.startAll()
        let primary = try cluster.primary()
        let late = try XCTUnwrap(cluster.nodes.first { $0 !== primary })
        try cluster.stop(late)
        let survivors = try fill()
        try removeNoise(leaving: survivors.count, on: [primary])
        try cluster.start(late)
        try waitUntilTrimmed(survivors.count, on: [late])

        for node in [primary, late] {
            let running = try XCTUnwrap(node.running)
            let reader = running.replica.reader
            let last = running.replica.status.appliedIndex
            try cluster.eventually("the index has the blocks") {
                reader.indexer?.position.rawValue ?? 0 >= last ? true : nil
            }
            let filters = [
                MessageFilter(), MessageFilter(recipient: "rare"), MessageFilter(sender: "sender 2"),
                MessageFilter(recipient: "user 1", sender: "sender 3"), MessageFilter(recipient: "noise"),
            ]
            var (listed, prefixed) = (MessageFilter(), MessageFilter())
            listed.recipients = ["rare", "user 3"]
            prefixed.recipientPrefix = "user "
            prefixed.match = ["parity": ["1"]]
            let lanes = try LaneFinder.lanes(in: reader, of: prefixed, after: 0, through: last, limit: 9)
            XCTAssertEqual(lanes.found.map(\.lane.group), ["group 0", "group 1"])
            for lane in lanes.found.map(\.lane) + [.plain] {
                var query = MessageQuery(after: 0, through: last, limit: 999)
                query.lane = lane
                XCTAssertEqual(try reader.readPage(query).messages, survivors.filter { $0.lane == lane })
            }
            for filter in filters + [listed, prefixed] {
                let expected = survivors.filter(filter.matches)
                XCTAssertEqual(try list(on: node, filter), expected)
                XCTAssertEqual(try list(on: node, filter, order: .descending), expected.reversed())
                let count = try cluster.wait {
                    reader.count(filter, after: 0, through: last, limit: 999, completion: $0)
                }
                XCTAssertEqual(try count.get().count, expected.count)
            }
            var rest = MessageQuery(after: 0, through: last, limit: 999)
            let part = try reader.count(rest, carriedBytesMax: 1)
            rest.after = try XCTUnwrap(part.stoppedAt, "the count read only one block")
            XCTAssertEqual(try part.count + reader.count(rest).count, survivors.count)
            let fifth = MessageQuery(MessageFilter(sender: "sender 2"), after: 0, through: last, limit: 999)
            let cheap = try reader.count(fifth, carriedBytesMax: survivors.count * 4096 / 4)
            XCTAssertNil(cheap.stoppedAt, "the count read the messages of other senders")
            let some = survivors[77]
            XCTAssertEqual(try cluster.wait { reader.message(id: some.id, completion: $0) }.get(), some)
            XCTAssertNil(try cluster.wait { reader.message(id: some.id + 1, completion: $0) }.get())
            let place = try cluster.wait { reader.place(before: some.timestamp, through: last, completion: $0) }.get()
            XCTAssertEqual(survivors.first { $0.id > place }, survivors.first { $0.timestamp >= some.timestamp })

            let gaps = try ["noise", "rare"].map { recipient in
                let query = MessageQuery(MessageFilter(recipient: recipient), after: 1, through: last, limit: 9)
                return try cluster.wait { reader.page(query, completion: $0) }.get().forgottenThrough != nil
            }
            XCTAssertEqual(gaps, [true, false])
        }
        try assertCorruptionIsNotServed(of: survivors[9], by: late)
    }

    /// Changes a carried message on disk. Reading it alone must detect that.
    private func assertCorruptionIsNotServed(of message: Message, by node: LocalCluster.Node) throws {
        let content = Data(message.content.utf8)
        for name in FileManager.default.subpaths(atPath: node.path) ?? [] {
            let path = node.path + "/" + name
            guard let range = FileManager.default.contents(atPath: path)?.range(of: content) else { continue }
            let file = try XCTUnwrap(FileHandle(forWritingAtPath: path))
            try file.seek(toOffset: UInt64(range.upperBound - 1))
            try file.write(contentsOf: Data("y".utf8))
            try file.close()
        }
        let reader = try XCTUnwrap(node.running?.replica.reader)
        switch try cluster.wait({ reader.message(id: message.id, completion: $0) }) {
        case .failure(.repairing): break
        // The scrub may have repaired it first.
        case let result: XCTAssertEqual(try result.get(), message)
        }
    }

    func testPageThatATrimInterruptsContinuesWithTheCarriedMessages() throws {
        try skipUnlessExhaustive()
        cluster = try LocalCluster(1)
        try cluster.startAll()
        let node = try cluster.primary()
        let survivors = try fill()
        let replica = try XCTUnwrap(node.running?.replica)
        let outdated = try replica.reader.snapshot()
        try removeNoise(leaving: survivors.count, on: [node])
        try cluster.eventually("the first message is trimmed") {
            replica.status.oldestIndex > survivors[0].id ? true : nil
        }

        var filter = MessageFilter()
        filter.match = ["third": ["0"]]
        let last = replica.status.appliedIndex
        for order in [MessageQuery.Order.ascending, .descending] {
            // A descending scan with a small limit takes short steps, so it gets somewhere before it reaches the trim.
            for limit in [50, 999] {
                var snapshots = [outdated]
                let query = MessageQuery(filter, after: 0, through: last, order: order, limit: limit)
                let page = try replica.reader.buildPage(
                    query,
                    snapshots: { try snapshots.popLast() ?? replica.reader.snapshot() }
                )
                let expected = (order == .ascending ? survivors : survivors.reversed()).filter(filter.matches)
                XCTAssertEqual(page.messages.map(\.id), expected.prefix(limit).map(\.id))
            }
        }
    }

    func testErasureRemovesNamesFromEveryFileOfAPair() throws {
        try skipUnlessExhaustive()
        cluster = try LocalCluster(3, witness: true)
        try cluster.startAll()
        let survivors = try fill()
        try removeNoise(leaving: survivors.count, on: cluster.nodes.filter { $0.kind != .witness })
        let replica = try XCTUnwrap(cluster.primary().running?.replica)
        let rare = try XCTUnwrap(survivors.first { $0.recipient == "rare" })
        _ = try cluster.wait {
            replica.perform(.deleteMessage(rare.id), key: nil, copies: 1, hold: .seconds(5), next: nil, completion: $0)
        }
        try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 3000)))

        try cluster.eventually("no file has the name") { () -> Bool? in
            let paths = cluster.nodes.flatMap { node in
                (FileManager.default.subpaths(atPath: node.path) ?? []).map { node.path + "/" + $0 }
            }
            let hasName = paths.contains {
                FileManager.default.contents(atPath: $0)?.range(of: Data("rare".utf8)) != nil
            }
            return hasName ? nil : true
        }
        XCTAssertEqual(try list(on: cluster.primary()), survivors.filter { $0 != rare })
    }
}
