import Foundation
import TandemBroker
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

@testable import TandemConsumers
@testable import TandemNodeRuntime

/// Flips single bits anywhere in `view.db`, and reads through the reader that clients and consumers use.
final class IndexBitFlipTests: XCTestCase {
    /// The names are long, so that their tables have several pages.
    private let recipients: [String] = (0..<24).map { "\($0)-" + String(repeating: "r", count: 200) }
    private let senders: [String] = ["alice", "bob", "carol"]

    func testBitFlipsNeverChangeQueryResults() throws {
        try skipUnlessExhaustive()
        let flips = ProcessInfo.processInfo.environment["TANDEM_LONG_TESTS"] == "1" ? 2000 : 40
        let cluster = try LocalCluster(1)
        defer { XCTAssertNoThrow(try cluster.tearDown()) }
        try cluster.startAll()
        let node = try cluster.primary()
        let running = try XCTUnwrap(node.running)
        let sent = try send(240, to: running.replica, in: cluster)
        let path = node.path + "/flipped.db"
        let intact = try makeIndex(at: path, of: running.directory, in: cluster)

        var random = SeededGenerator(seed: 13)
        var detections = 0
        for _ in 0..<flips {
            let bit = Int.random(in: 0..<intact.count * 8, using: &random)
            var flipped = intact
            flipped[bit / 8] ^= 1 << (bit % 8)
            try flipped.write(to: URL(fileURLWithPath: path))
            let store = try running.directory.openIndex(path: path)
            let reader = MessageReader(
                log: running.directory.log,
                indexer: makeIndexer(store, running.directory),
                threadsMax: 1,
                waitingMax: 9,
                onCorruption: { XCTFail("the log is intact") }
            )
            // After the first detection, reads use the log. So any kind of read must be able to come first.
            let filters = recipients.map { MessageFilter(recipient: $0) } + senders.map { MessageFilter(sender: $0) }
            for filter in filters.shuffled(using: &random) {
                let kind = try XCTUnwrap(ReadKind.allCases.randomElement(using: &random))
                try check(kind, filter, of: reader, against: sent, in: cluster, "bit \(bit), \(kind)")
                if store.corruptionCount > 0 { break }
            }
            detections += store.corruptionCount
            try store.close()
        }
        // The other flips are in pages that only writes read, or in the empty tables of carried messages.
        XCTAssertGreaterThan(detections, flips / 3)
        print("index: \(flips) flips in \(intact.count) bytes, \(detections) in pages that were read")
    }

    private enum ReadKind: CaseIterable {
        case oldestFirst, newestFirst, count, candidates
    }

    private func check(
        _ kind: ReadKind,
        _ filter: MessageFilter,
        of reader: MessageReader,
        against sent: [Message],
        in cluster: LocalCluster,
        _ context: String
    ) throws {
        let expected = sent.filter(filter.matches)
        let last = try XCTUnwrap(sent.last).id
        switch kind {
        case .oldestFirst, .newestFirst:
            var query = MessageQuery(filter, after: 0, through: last, limit: 1000)
            query.order = kind == .oldestFirst ? .ascending : .descending
            let page = try cluster.wait { reader.page(query, completion: $0) }.get()
            XCTAssertEqual(page.messages, kind == .oldestFirst ? expected : expected.reversed(), context)
            XCTAssertFalse(page.more, context)
        case .count:
            let count = try cluster.wait { reader.count(filter, after: 0, through: last, limit: 1000, completion: $0) }
            XCTAssertEqual(try count.get().count, expected.count, context)
        case .candidates:
            let read = CandidateRead(
                consumer: ExactText("jobs"),
                filter: filter,
                selection: .unread([.init(lane: .plain, after: 0, through: last)], limit: 1000),
                time: reader.now
            )
            let found = try cluster.wait { reader.candidates(read, completion: $0) }.get()
            XCTAssertEqual(found.spans.first?.messages, expected, context)
        }
    }

    /// Returns the stored messages, read from the log without the index.
    private func send(_ count: Int, to replica: NodeRuntime, in cluster: LocalCluster) throws -> [Message] {
        let payloads = (0..<count).map { number in
            let sender = senders[number / recipients.count % senders.count]
            let draft = Draft(sender: sender, recipient: recipients[number % recipients.count], content: "\(number)")
            return Command.unstampedPayload(of: draft)
        }
        let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(30), completion: $0) }
        guard case .committed(let ids, _, _) = outcome else { throw LocalCluster.TimedOut(description: "\(outcome)") }
        let query = MessageQuery(after: 0, through: ids.upperBound, limit: count)
        let messages = try cluster.wait { replica.reader.page(query, completion: $0) }.get().messages
        XCTAssertEqual(messages.count, count)
        return messages
    }

    private func makeIndex(at path: String, of directory: DataDirectory, in cluster: LocalCluster) throws -> Data {
        let store = try directory.openIndex(path: path)
        let indexer = makeIndexer(store, directory)
        let last = directory.log.summary.last.index
        indexer.start()
        defer { indexer.stop() }
        indexer.advance(to: last)
        try cluster.eventually("the index is built") { indexer.position == last ? true : nil }
        indexer.stop()
        try store.close()
        return try Data(contentsOf: URL(fileURLWithPath: path))
    }

    private func makeIndexer(_ store: MessageIndexStore, _ directory: DataDirectory) -> BackgroundIndexer {
        BackgroundIndexer(log: directory.log, store: store, logger: LocalCluster.logger, onCorruption: {})
    }
}
