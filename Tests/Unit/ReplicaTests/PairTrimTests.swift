import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStorage
import TestSelection
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// The primary of a pair or of three voters, whose peers are played by the test.
final class PairTrimTests: XCTestCase {
    private var replica: TestReplica!
    /// Whether the backup stops answering when a carry is sent to it.
    private var losesCarries = true
    private var unanswered: [OutboundRPC] = []
    /// The space that the backup reports. It answers heartbeats, but declines entries that don't fit.
    private var backupRoomBytes = 1 << 20
    private var hasBackupGotSnapshot = false

    private var broker: Broker { replica.core.applier.broker }
    private var isTrimmed: Bool { replica.directory.log.summary.base.index > .zero }

    func testPrimaryTrimsOriginalsOnlyOnceItsBackupHasTheCarries() throws {
        try start(["a", "b", "w"])
        makeChatGarbage()

        // The witness alone confirms the carry, so the primary has the only copy of it.
        try run(until: broker.directory.newestIndex != nil)
        let cutThrough = LogIndex(LogContents(broker).cutThrough)
        XCTAssertNotNil(replica.directory.log.possibleBeginning(through: cutThrough))
        for _ in 0..<60 { try step() }
        XCTAssertFalse(isTrimmed)

        losesCarries = false
        replica.shell.sent = unanswered + replica.shell.sent
        try run(until: isTrimmed)
    }

    /// Three voters make two copies of a carry without the third. A degraded pair must wait for its backup.
    func testPolicyPassesASurvivorWithAVoterDownUnlessItsCarryWouldHaveOneCopy() throws {
        try skipUnlessExhaustive()
        for third: NodeID in ["c", "w"] {
            (losesCarries, unanswered) = (true, [])
            try start(["a", "b", third])
            let rule = RetentionRule(name: "audit", recipient: "audit", isPrefix: false)
            replica.turn(.retain(.setRule(rule), completion: { _ in }))
            unanswered = replica.shell.sent.filter { $0.receiver.id == "b" }
            for _ in 0..<100 { try step() }
            replica.turn(.retain(.policy(RetentionPolicy(maxMessages: 5)), completion: { _ in }))
            if third == "w" {
                try run(until: replica.core.cleaning.obstacle == .degradedPair)
                XCTAssertEqual(broker.messageCount, 31)
                losesCarries = false
                replica.shell.sent = unanswered + replica.shell.sent
            }
            try run(until: broker.messageCount == 6)
        }
    }

    func testMessagesLeaveTheReserveOfASmallerBackup() throws {
        for (third, copiesMin): (NodeID, Int) in [("w", 1), ("c", 3)] {
            backupRoomBytes = 1 << 20
            try start(["a", "b", third], copiesMin: copiesMin)
            backupRoomBytes = replica.core.disk.carryHeadroom + 1000
            for _ in 0..<40 { try step() }
            XCTAssertFalse(replica.core.disk.hasSpaceForClients)
            XCTAssertEqual(replica.core.disk.fullVoters, ["b"])
            XCTAssertEqual(replica.core.disk.spareBytes, 2 * backupRoomBytes)
        }
    }

    func testBackupWithoutSpaceForCompactionCountsAsDownUnlessTwoCopiesAreRequired() throws {
        for (members, copiesMin): ([NodeID], Int) in [(["a", "b", "w"], 1), (["a", "b", "w"], 2), (["a", "b"], 1)] {
            backupRoomBytes = 1 << 20
            try start(members, copiesMin: copiesMin)
            backupRoomBytes = 2000
            for _ in 0..<40 { try step() }
            XCTAssertEqual(replica.core.disk.hasSpaceForClients, members.contains("w") && copiesMin == 1)

            backupRoomBytes += replica.core.disk.missingBytes(on: "b") / 2
            for _ in 0..<40 { try step() }
            XCTAssertTrue(replica.core.disk.hasSpaceForClients)
            XCTAssertFalse(replica.core.disk.isBackupOutOfSpace)
        }
    }

    func testWritesLeaveTheReserveThatAPassHasBorrowed() throws {
        losesCarries = false
        try start(["a", "b", "w"])
        backupRoomBytes = replica.core.disk.carryHeadroom + 1000
        makeChatGarbage()
        try run(until: broker.directory.newestIndex != nil)

        backupRoomBytes = replica.core.disk.carryHeadroom - 1000
        for _ in 0..<40 { try step() }
        XCTAssertFalse(replica.core.disk.hasSpaceForClients)

        // The pass ends, but the space does not come back.
        backupRoomBytes /= 2
        try run(until: replica.core.disk.hasSpaceForClients)
        XCTAssertFalse(replica.core.node.status.isDegraded)
    }

    func testPrimaryWithSpaceDoesNotCompactWithoutAFullBackup() throws {
        try start(["a", "b", "w"])
        backupRoomBytes = 0
        makeChatGarbage()
        try run(until: replica.core.cleaning.obstacle == .degradedPair)
        for _ in 0..<200 { try step() }
        XCTAssertFalse(isTrimmed)
        XCTAssertEqual(broker.messageCount, 31)
    }

    /// The backup is in sync, but the carry of the oldest message does not fit on its disk.
    func testPairDoesNotDegradeInOrderToCompact() throws {
        losesCarries = false
        try start(["a", "b", "w"], chatMessages: 60)
        backupRoomBytes = 400
        makeChatGarbage()
        try run(until: replica.core.retention.lacksSpace)
        for _ in 0..<100 { try step() }
        XCTAssertFalse(replica.core.node.status.isDegraded)
        XCTAssertNil(broker.directory.newestIndex)
    }

    func testFullPrimaryCompactsWithoutItsBackupUnlessTwoCopiesAreRequired() throws {
        for copiesMin in [1, 2] {
            backupRoomBytes = 1 << 20
            try start(["a", "b", "w"], copiesMin: copiesMin)
            backupRoomBytes = 0
            fillPrimary()
            makeChatGarbage()
            for _ in 0..<200 { try step() }
            XCTAssertEqual(isTrimmed, copiesMin == 1)
            XCTAssertEqual(broker.messageCount, copiesMin == 1 ? 2 : 31)
        }
    }

    func testBackupGetsNoSnapshotUntilItsCarriesFit() throws {
        try start(["a", "b", "w"], chatMessages: 0)
        backupRoomBytes = 100
        try send(to: Array(repeating: "chat", count: 30))
        fillPrimary()
        makeChatGarbage()
        try run(until: isTrimmed)
        for _ in 0..<100 { try step() }
        XCTAssertFalse(hasBackupGotSnapshot)

        backupRoomBytes += replica.core.disk.missingBytes(on: "b") / 2
        try run(until: hasBackupGotSnapshot)
    }

    /// Otherwise a full cluster would never free any disk space.
    func testRejectedDeletionIsProposedAgain() throws {
        try start(["a", "b", "c"])
        replica.turn(.retain(.policy(RetentionPolicy(maxMessages: 5)), completion: { _ in }))
        replica.turn(.transfer(to: "b", completion: { _ in }))
        try run(until: broker.retention != nil)
        let last = replica.core.node.lastIndex
        var hasRejectedCarry = false
        for _ in 1...100 where !hasRejectedCarry {
            // The transfer blocks proposals only until it times out, so keep one in progress.
            replica.turn(after: .milliseconds(50), .transfer(to: "b", completion: { _ in }))
            while !replica.shell.work.isEmpty, !hasRejectedCarry {
                let outcome = replica.shell.work.removeFirst().run(in: replica.directory) {}
                if case .cleaned(let result?) = outcome { hasRejectedCarry = !result.carries.isEmpty }
                replica.turn(.transfer(to: "b", completion: { _ in }), .diskWork(outcome))
            }
            if !hasRejectedCarry { answerRPCs() }
        }
        XCTAssertTrue(hasRejectedCarry)
        XCTAssertEqual(replica.core.node.lastIndex, last)
        try run(until: broker.messageCount == 5)
    }

    /// Elects the first member, and stores a message for `audit` and then some for `chat`.
    private func start(_ members: [NodeID], copiesMin: Int = 1, chatMessages: Int = 30) throws {
        replica = try TestReplica(members, segmentBytes: 8192, copiesMin: copiesMin)
        replica.core.context.step(.campaign)
        try run(until: broker.appliedIndex > 1)
        try send(to: ["audit"] + Array(repeating: "chat", count: chatMessages))
    }

    private func send(to recipients: [String]) throws {
        let written = Told<WriteOutcome>()
        for recipient in recipients {
            let draft = Draft(sender: "alice", recipient: recipient, content: String(repeating: "x", count: 1000))
            let payloads = [Command.unstampedPayload(of: draft)]
            replica.turn(
                .write(.init(MessageProposal(payloads, copies: 1), holdUntil: .zero, completion: written.record))
            )
            try step()
        }
        try run(until: written.all.count == recipients.count)
        // The reserves follow the size of the log.
        replica.turn(.diskSpace(replica.directory.diskSpace))
    }

    private func fillPrimary() {
        var space = replica.directory.diskSpace
        space.proposalBytes = replica.core.disk.headroom + 1000
        replica.turn(.diskSpace(space))
    }

    private func makeChatGarbage() {
        var rule = RetentionRule(name: "chat", recipient: "chat", isPrefix: false)
        rule.limits.maxMessages = 1
        replica.turn(.retain(.setRule(rule), completion: { _ in }))
    }

    private func run(until isDone: @autoclosure () -> Bool, line: UInt = #line) throws {
        for _ in 0..<1000 where !isDone() { try step() }
        XCTAssertTrue(isDone(), line: line)
    }

    /// Lets 50 ms pass, and completes the writes, the disk work and the RPCs that have begun.
    private func step() throws {
        replica.turn(after: .milliseconds(50))
        try replica.writeAll()
        while !replica.shell.work.isEmpty {
            replica.turn(.diskWork(replica.shell.work.removeFirst().run(in: replica.directory) {}))
        }
        answerRPCs()
    }

    private func answerRPCs() {
        let sent = replica.shell.sent
        replica.shell.sent = []
        for message in sent {
            if case .installSnapshot = message.request, message.receiver.id == "b" { hasBackupGotSnapshot = true }
            let room = message.receiver.id == "b" ? backupRoomBytes : 1 << 20
            if message.request.lane == .append, payloadBytes(of: message.request) >= room {
                replica.turn(.rpcCompletion(RPCCompletion(of: message, .notReady(reason: "this node's disk is full"))))
            } else if losesCarries, message.receiver.id == "b", !unanswered.isEmpty || hasCarry(message.request) {
                unanswered.append(message)
            } else if let reply = TestReplica.agreement(with: message.request) {
                let peer = message.receiver
                replica.turn(TestReplica.answered(message, reply, from: peer, roomBytes: room))
            }
        }
    }

    private func payloadBytes(of request: RPCRequest) -> Int {
        guard case .appendEntries(let append) = request else { return 0 }
        return append.entries.reduce(0) { $0 + $1.payload.count }
    }

    private func hasCarry(_ request: RPCRequest) -> Bool {
        guard case .appendEntries(let append) = request else { return false }
        return append.entries.contains { Carry.isCarry($0.payload) }
    }
}
