import TandemBroker

/// Decisions to propose as one atomic batch. The replies are valid once it and all earlier batches are committed.
package struct ConsumerBatch {
    package typealias Reply = (call: UInt64, result: Result<ConsumerResult, ConsumerError>)

    /// Stamped messages followed by records. Empty if the decisions changed nothing.
    package var payloads: [[UInt8]]
    package var recordCount: Int
    package var replies: [Reply]
    /// Whether a `keep` consumer may now protect messages that retention was allowed to remove.
    package var changesProtection: Bool
}

/// Collects decisions until their log indexes are known.
struct PendingBatch {
    static let fullBytes: Int = 256 << 10

    private var messages: [[UInt8]] = []
    /// Each schedule is stored in a separate record.
    private var schedules: [(schedule: Schedule, key: StoredKey?)] = []
    private var body: [UInt8] = []
    /// The latest `setPeriods` of each removed queue. A split rewrites those once for each successor, and the
    /// record needs only the last version before any other change of that queue.
    private var latestPeriods: [HybridTimestamp: (change: ConsumerChange, size: Int)] = [:]
    /// Each detail is stored in a separate record, so that compaction can carry it alone.
    private(set) var details: [ConsumerChange] = []
    private var payloadBytes = 0
    private var senders: [(call: UInt64, messages: Range<Int>)] = []
    private var schedulers: [(call: UInt64, schedules: Range<Int>)] = []
    var replies: [ConsumerBatch.Reply] = []
    var changesProtection: Bool = false
    /// Whether the batch has the change of `DispatchContext.requestErasure`.
    var requestsErasure = false
    var takeoverCost = TakeoverCost()
    /// The messages that move tasks have added.
    var movedCopies: [[UInt8]] = []

    /// The size that the new schedules will add to the state.
    private(set) var scheduleBytes = 0

    var byteCount: Int { payloadBytes + body.count }
    var messageCount: Int { messages.count }
    var isEmpty: Bool { byteCount == 0 && replies.isEmpty }
    var isFull: Bool {
        byteCount >= Self.fullBytes || messages.count + schedules.count + details.count >= ConsumerLimits.batchMax
    }

    mutating func add(_ change: ConsumerChange) {
        guard case .removed(let name, let ended, let kind) = change else {
            return ConsumerRecord.append(change, to: &body)
        }
        let earlier = latestPeriods.removeValue(forKey: ended)
        payloadBytes -= earlier?.size ?? 0
        if case .setPeriods(let periods) = kind {
            let size = 12 + name.text.utf8.count + periods.encodedSize
            latestPeriods[ended] = (change, size)
            payloadBytes += size
        } else {
            if let earlier { ConsumerRecord.append(earlier.change, to: &body) }
            ConsumerRecord.append(change, to: &body)
        }
    }

    mutating func add(detail: String, for ids: [UInt64], of name: ExactText) {
        details.append(.history(.detail(name, ids, detail)))
        payloadBytes += detail.utf8.count + 8 * ids.count + name.text.utf8.count
    }

    mutating func send(_ payloads: [[UInt8]], for call: UInt64? = nil) {
        if let call { senders.append((call, messages.count..<messages.count + payloads.count)) }
        messages += payloads
        payloadBytes = payloads.reduce(payloadBytes) { $0 + $1.count }
    }

    mutating func schedule(_ new: [Schedule], key: IdempotencyKey?, for call: UInt64) {
        let first = schedules.count
        schedules += new.map { ($0, nil) }
        schedules[first].key = key.map { StoredKey(key: $0, count: UInt32(new.count)) }
        schedulers.append((call, first..<schedules.count))
        payloadBytes = new.reduce(payloadBytes) { $0 + $1.encodedSize }
        scheduleBytes += new.count * ScheduleTable.loggedBytes
    }

    /// Assigns log indexes from `first`: messages, schedules, one record for all other changes, and then details.
    func finish(
        at first: UInt64,
        stamp: () -> HybridTimestamp,
        numbered: (Schedule, _ number: UInt64) -> Void
    ) -> ConsumerBatch {
        var payloads = messages
        var replies = replies
        for (schedule, key) in schedules {
            numbered(schedule, first + UInt64(payloads.count))
            let record = ConsumerRecord([.schedule(schedule, isLogged: true)])
            payloads.append(RecordPayload.unstamped(record.body, key: key))
        }
        var body = body
        for (_, latest) in latestPeriods.sorted(by: { $0.key < $1.key }) {
            ConsumerRecord.append(latest.change, to: &body)
        }
        if !body.isEmpty { payloads.append(RecordPayload.unstamped(body)) }
        for detail in details { payloads.append(RecordPayload.unstamped(ConsumerRecord([detail]).body)) }
        let stamps = payloads.indices.map { _ in stamp() }
        for offset in payloads.indices { Command.stamp(&payloads[offset], with: stamps[offset]) }
        for (call, range) in senders {
            let ids = first + UInt64(range.lowerBound)...first + UInt64(range.upperBound - 1)
            replies.append((call, .success(.sent(ids: ids, stamps: Array(stamps[range])))))
        }
        for (call, range) in schedulers {
            let drafts = range.map { schedules[$0].schedule.decoded(number: first + UInt64(messages.count + $0)) }
            replies.append((call, .success(.scheduled(drafts))))
        }
        return ConsumerBatch(
            payloads: payloads,
            recordCount: payloads.count - messages.count,
            replies: replies,
            changesProtection: changesProtection
        )
    }
}
