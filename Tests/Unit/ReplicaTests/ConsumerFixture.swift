import ConsumerTestSupport
import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine
import TandemStorage
import XCTest

@testable import TandemReplica

/// A single primary with the consumer "q" for the recipient "q".
final class ConsumerFixture {
    var replica: TestReplica
    private(set) var lastCall: UInt64 = 0
    /// The records that reads do not find.
    var lostRecords: Set<UInt64> = []
    /// How many ids one read of unread messages or lanes checks.
    var scanBudget = UInt64(UInt32.max)

    init(
        retention: RetentionPolicy? = nil,
        tuning: ReplicaSettings.Tuning = ReplicaSettings.Tuning(),
        raft: RaftSettings = RaftSettings(),
        _ configure: (inout ConsumerSettings) -> Void = { _ in }
    ) throws {
        replica = try TestReplica(["a"], tuning: tuning, raft: raft, retention: retention)
        replica.core.context.step(.campaign)
        try settle()
        var settings = ConsumerSettings(recipient: "q")
        configure(&settings)
        try run(.put(settings))
    }

    var consumer: Consumer? { replica.core.consumers.snapshot["q"] }

    func messages(to recipient: String?) throws -> [Message] {
        let broker = replica.core.applier.broker
        return try (broker.floor + 1..<broker.appliedIndex + 1).compactMap { id in
            let entry = try replica.directory.log.entry(at: LogIndex(id))
            guard entry.kind == .command, case .message(let draft, let hlc) = try Command(payload: entry.payload),
                draft.recipient == recipient ?? draft.recipient
            else { return nil }
            return Message(draft, id: id, hlc: hlc)
        }
    }

    /// The changes in the log after an entry.
    func changes(after index: UInt64) throws -> [ConsumerChange] {
        try (index + 1..<replica.core.applier.appliedIndex + 1).flatMap { id -> [ConsumerChange] in
            let entry = try replica.directory.log.entry(at: LogIndex(id))
            let isRecord = entry.kind == .record && !Carry.isCarry(entry.payload)
            return isRecord ? try ConsumerRecord(body: RecordPayload.body(of: entry.payload)).changes : []
        }
    }

    /// Lets time pass on a running node, which takes a turn at least once a second.
    func settle(after time: Duration = .zero) throws {
        var remaining = time
        repeat {
            let step = min(remaining, .seconds(1))
            try stall(for: step)
            remaining -= step
        } while remaining > .zero
    }

    /// Lets time pass without a turn, then completes all writes and background work.
    func stall(for time: Duration) throws {
        replica.turn(after: time)
        for _ in 0..<1000 {
            try replica.writeAll()
            if let work = replica.shell.work.popLast() {
                replica.turn(.diskWork(work.run(in: replica.directory) {}))
            } else if try completeRead() {
                continue
            } else if replica.core.nextDeadline <= replica.now {
                replica.turn()
            } else {
                return
            }
        }
        XCTFail("the replica never becomes idle")
    }

    /// Returns false if no read is pending.
    func completeRead() throws -> Bool {
        guard let (read, token) = replica.shell.reads.popLast() else { return false }
        replica.turn(.consumers(.candidates(token: token, try candidates(read))))
        return true
    }

    func record(_ number: UInt64) throws -> [UInt8]? {
        guard !lostRecords.contains(number) else { return nil }
        return try LogContents(replica.core.applier.broker).payload(of: number, in: replica.directory.log)
    }

    private func candidates(_ read: CandidateRead) throws -> Candidates {
        try Candidates(of: read, among: messages(to: nil), budget: scanBudget, record: record)
    }

    func call(_ request: ConsumerRequest, key: IdempotencyKey? = nil, _ told: Told<ConsumerOutcome>) -> ReplicaInput {
        lastCall += 1
        let call = ConsumerCall(id: lastCall, request: request, key: key, now: replica.now, hold: .seconds(1)) {
            told.record($0)
        }
        return .consumers(.call(call))
    }

    /// Runs one turn, without completing its writes.
    func start(_ operation: ConsumerOperation) -> Told<ConsumerOutcome> {
        let told = Told<ConsumerOutcome>()
        replica.turn(call(.consumer("q", operation), told))
        return told
    }

    @discardableResult
    func request(_ request: ConsumerRequest, key: IdempotencyKey? = nil) throws -> Result<ConsumerResult, ConsumerError>
    {
        let told = Told<ConsumerOutcome>()
        replica.turn(call(request, key: key, told))
        try settle()
        return try XCTUnwrap(told.results.first, "\(told.all)")
    }

    @discardableResult
    func run(_ operation: ConsumerOperation) throws -> Result<ConsumerResult, ConsumerError> {
        try request(.consumer("q", operation))
    }

    func lease(_ max: Int = 10) throws -> [Lease] {
        let told = start(.lease(max: max))
        try settle()
        return try XCTUnwrap(told.leased).map(\.lease)
    }

    @discardableResult
    func send(_ count: Int, to recipient: String = "q", expires: Expiry? = nil) throws -> [UInt64] {
        let draft = Draft(sender: "s", recipient: recipient, content: "job", expires: expires)
        return try send(Array(repeating: draft, count: count))
    }

    @discardableResult
    func send(_ drafts: [Draft]) throws -> [UInt64] {
        let count = drafts.count
        let payloads = Command.unstampedPayloads(of: drafts)
        let first = replica.core.node.lastIndex.rawValue + 1
        replica.turn(.write(ClientWrite(MessageProposal(payloads, copies: 1), holdUntil: replica.now) { _ in }))
        try settle()
        return Array(first..<first + UInt64(count))
    }
}

extension Told<ConsumerOutcome> {
    var results: [Result<ConsumerResult, ConsumerError>] {
        all.compactMap {
            switch $0 {
            case .success(let result, _): .success(result)
            case .failure(let error): .failure(error)
            case .notAccepted: nil
            }
        }
    }

    var leased: [LeasedMessage]? { if case .success(.leased(let messages)) = results.first { messages } else { nil } }
}
