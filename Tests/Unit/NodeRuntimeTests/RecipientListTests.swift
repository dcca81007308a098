import Foundation
import TandemBroker
import TandemConsumers
import TandemMessageIndex
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention
import TandemSimulatedDisk
import TestSelection
import XCTest

@testable import TandemNodeRuntime

/// Lists of recipients on a real node, compared with a list of the latest message for each name.
final class RecipientListTests: XCTestCase {
    private typealias Table = [ExactText: UInt64]

    private var cluster: LocalCluster!
    private var replica: NodeRuntime!
    private var random = SeededGenerator(seed: 0)
    private var names: Set<ExactText> = []

    override func setUpWithError() throws { try startNewNode() }

    override func tearDownWithError() throws { try cluster?.tearDown() }

    private func startNewNode() throws {
        try cluster?.tearDown()
        cluster = try LocalCluster(1)
        names = []
        try restart()
    }

    private func restart() throws {
        try cluster.stopAll()
        try cluster.startAll()
        replica = try XCTUnwrap(cluster.primary().running?.replica)
    }

    @discardableResult
    private func send(_ drafts: [Draft]) throws -> ClosedRange<UInt64> {
        let (replica, payloads): (NodeRuntime, [[UInt8]]) = (replica, Command.unstampedPayloads(of: drafts))
        names.formUnion(drafts.flatMap { [ExactText($0.sender), ExactText($0.recipient)] })
        let outcome = try cluster.wait { replica.propose(payloads, copies: 1, hold: .seconds(5), completion: $0) }
        guard case .committed(let ids, _, _) = outcome else { throw ReadFailure.storage("\(outcome)") }
        return ids
    }

    @discardableResult
    private func perform(_ request: ConsumerRequest) throws -> ConsumerResult {
        let replica: NodeRuntime = replica
        let outcome = try cluster.wait {
            replica.perform(request, key: nil, copies: 1, hold: .seconds(5), next: nil, completion: $0)
        }
        guard case .success(let result, _) = outcome else { throw ReadFailure.storage("\(outcome)") }
        return result
    }

    private func setRule(_ prefix: ExactText, _ change: (inout RetentionRule) -> Void) throws {
        let replica: NodeRuntime = replica
        var rule = RetentionRule(name: prefix, recipient: prefix, isPrefix: true)
        change(&rule)
        XCTAssertEqual(try cluster.wait { [rule] in replica.retain(.setRule(rule), completion: $0) }, .set)
    }

    private func pages(_ prefix: ExactText = "", limit: Int) throws -> [RecipientResult] {
        let reader = replica.reader
        var pages: [RecipientResult] = []
        while pages.last?.more != false {
            var query = RecipientQuery(prefix: prefix, after: pages.last?.after ?? "", limit: limit)
            (query.through, query.showsLatestState) = (replica.status.appliedIndex, true)
            let result = try cluster.eventually("the index is ready") {
                [query] () -> Result<RecipientResult?, ReadFailure>? in
                let result = try? cluster.wait { reader.recipients(query, completion: $0) }
                if case .failure(.indexing) = result { return nil }
                return result
            }
            pages.append(try XCTUnwrap(result.get()))
        }
        return pages
    }

    private func singleLists() throws -> Table {
        var table: Table = [:]
        for name in names {
            let filter = MessageFilter(recipient: name.text)
            var query = MessageQuery(
                filter,
                after: 0,
                through: replica.status.appliedIndex,
                order: .descending,
                limit: 1
            )
            (query.excess, query.latestThrough) = (.hidden, .max)
            let page = try replica.reader.readPage(query)
            XCTAssertTrue(page.count == 1 || !page.more)
            table[name] = page.firstID
        }
        return table
    }

    /// Messages expire and limits take effect at any time, so only lists between two equal states are compared.
    private func assertAgreement(_ label: String) throws {
        let choices: [(prefix: ExactText, limit: Int)] = [("", 1000), ("", 7), ("one.", 1), ("job", 3)]
        var before = try singleLists()
        for _ in 0..<100 {
            let lists = try choices.map { try pages($0.prefix, limit: $0.limit).flatMap(\.recipients) }
            let after = try singleLists()
            defer { before = after }
            guard before == after else { continue }
            for (choice, list) in zip(choices, lists) {
                let expected = after.filter { $0.key.hasPrefix(choice.prefix) }.sorted { $0.key < $1.key }
                XCTAssertEqual(list.map(\.name), expected.map(\.key), "\(label), \(choice)")
                XCTAssertEqual(list.map(\.latest.id), expected.map(\.value), "\(label), \(choice)")
            }
            return
        }
        XCTFail("\(label): the messages keep changing")
    }

    private func randomName() -> String {
        let stems = ["plain.", "one.", "old.", "job.", "é", "e\u{301}"]
        return "\(stems[Int.random(in: stems.indices, using: &random)])\(Int.random(in: 0..<12, using: &random))"
    }

    private func sendAndDelete() throws {
        let drafts = (0..<80).map { _ in
            var draft = Draft(sender: randomName() + "0", recipient: randomName(), content: "state")
            switch Int.random(in: 0..<8, using: &random) {
            case 0, 1: draft.expires = .after(.milliseconds(1))
            case 2: draft.expires = .after(.seconds(3600))
            case 3: draft.group = "group"
            default: break
            }
            return draft
        }
        let ids = try send(drafts)
        for (id, draft) in zip(ids, drafts) where draft.expires == nil && !draft.recipient.hasPrefix("old.") {
            if Int.random(in: 0..<5, using: &random) == 0 { try perform(.deleteMessage(id)) }
        }
    }

    /// The queue's cleanup removes the jobs that it has handled.
    private func handleJobs() throws {
        var settings = ConsumerSettings()
        settings.filter.recipientPrefix = "job."
        (settings.keep, settings.removeHandled) = (true, .zero)
        try perform(.consumer("jobs", .set(start: .after(0), { [settings] _ in .success(settings) })))
        guard case .leased(let jobs) = try perform(.consumer("jobs", .lease(max: 15))), !jobs.isEmpty else { return }
        try perform(.consumer("jobs", .ack(jobs.map(\.lease))))
    }

    private func compact() throws {
        let last = replica.status.appliedIndex
        let noise = Draft(sender: "s", recipient: "noise", content: String(repeating: "x", count: 256 << 10))
        for _ in 0..<12 { try send([noise]) }
        try setRule("noise") { $0.limits.maxMessages = 1 }
        try cluster.eventually("the log is trimmed") { replica.status.oldestIndex > last ? true : nil }
    }

    func testListAgreesWithSingleListsThroughRandomChanges() throws {
        try skipUnlessExhaustive()
        let seeds: UInt64 = testSize(1, long: 20)
        for seed in 1...seeds {
            if seed > 1 { try startNewNode() }
            random = SeededGenerator(seed: seed)
            let steps: [(name: String, run: () throws -> Void)] = [
                ("a limit of one", { try self.setRule("one.") { $0.limits.maxMessages = 1 } }),
                ("an age limit", { try self.setRule("old.") { $0.limits.maxAge = 200 } }),
                ("a cleanup", handleJobs), ("a cleanup", handleJobs), ("a restart", restart), ("a restart", restart),
                ("compaction", compact),
            ]
            for step in steps.shuffled(using: &random) + [("a last restart", restart)] {
                try sendAndDelete()
                try assertAgreement("seed \(seed), before \(step.name)")
                try step.run()
                try assertAgreement("seed \(seed), after \(step.name)")
            }
        }
    }

    func testLinksNameAnUnlistedRecipientOnlyAfterHundredsOfThem() throws {
        let hidden = (1000..<1600).map { Draft(sender: "s", recipient: "a.old.\($0)", content: "") }
        try send(["a.first", "a.z", "b"].map { Draft(sender: "s", recipient: $0, content: "") } + hidden)
        try setRule("a.old.") { $0.limits.maxAge = 1 }
        try cluster.eventually("the limit applies") { (try? singleLists())?.count == 3 ? true : nil }
        for limit in [1, 1000] {
            let pages = try pages("a.", limit: limit)
            XCTAssertEqual(pages.flatMap(\.recipients).map(\.name), ["a.first", "a.z"])
            for page in pages where page.more {
                let isListed = page.after == page.recipients.last?.name
                XCTAssertTrue(isListed || (page.after >= "a.old.1255" && page.after.hasPrefix("a.")), "\(page.after)")
            }
        }
    }

    func testANameThatExceedsItsBoundEndsThePageOrFailsIt() throws {
        let ids = try send(["a", "b", "b", "c"].map { Draft(sender: "s", recipient: $0, content: "") })
        let first = ids.lowerBound
        try perform(.deleteMessage(first + 2))
        try cluster.eventually("the deletion applies") { (try? singleLists())?["b"] == first + 1 ? true : nil }
        func page(of proposals: Table, searchesPerName: Int) throws -> RecipientResult? {
            let query = RecipientQuery(prefix: "", after: "", limit: 9)
            var builder = try RecipientPageBuilder(query: query, reader: replica.reader, attempt: nil)
            builder.searchesPerNameMax = searchesPerName
            let bounds = LatestSearch.Bounds(through: ids.upperBound, floor: 0, now: builder.now) { _ in false }
            var search = LatestSearch(prefix: "", after: "", count: 9, within: bounds)
            search.add(unindexed: proposals)
            return try builder.page(of: search)
        }
        let proposals: Table = ["a": first, "b": first + 2, "c": first + 3]
        let whole = try page(of: proposals, searchesPerName: 1)
        XCTAssertEqual(whole?.recipients.map(\.latest.id), [first, first + 1, first + 3])
        let short = try XCTUnwrap(page(of: proposals, searchesPerName: 0))
        XCTAssertEqual(short.recipients.map(\.name) + [short.after], ["a", "a"])
        XCTAssertTrue(short.more)
        XCTAssertNil(try page(of: proposals.filter { $0.key != "a" }, searchesPerName: 0))
    }

    func testPageOfLargeMessagesEndsAtItsSizeLimit() throws {
        let content = String(repeating: "x", count: 256 << 10)
        for number in (10..<50).reversed() { try send([Draft(sender: "s", recipient: "\(number)", content: content)]) }
        let pages = try pages(limit: 1000)
        XCTAssertEqual(pages.map(\.recipients.count), [32, 8])
        XCTAssertEqual(pages.flatMap(\.recipients).map(\.name.text), (10..<50).map { "\($0)" })
    }
}
