package import TandemBroker
package import TandemCoding

/// One decision of the primary. It holds absolute values, so applying it needs no clock and no log.
package enum ConsumerChange: Hashable, Sendable {
    /// Creates a consumer, or replaces only the settings and `start` of an existing one.
    case define(Consumer)
    case remove(ExactText)
    case seek(ExactText, after: UInt64)
    case ackThrough(ExactText, UInt64)
    /// Advances the position past newly leased messages. `gap` means that it also skips messages that retention
    /// removed.
    case advance(ExactText, to: UInt64, gap: Bool)
    /// Advances a `keep` consumer's retention hold to this id, because no message up to it matches the filter.
    case releaseHold(ExactText, through: UInt64)
    case open(ExactText, [OpenMessage])
    /// From format 5 on, it also lists the unread messages that the batch's position passes because they are collapsed
    /// or have expired. That changes no state, but tells the usage ledger that the consumer no longer needs them.
    case close(ExactText, [UInt64], isAck: Bool)
    /// Adds a schedule, numbered by the record's log index. A record can therefore have only one.
    /// With `isLogged`, the draft stays in the record, and is not copied into the state. Only format 3 lacks it.
    case schedule(Schedule, isLogged: Bool = false)
    case unschedule([UInt64])
    case deleteMessage(UInt64)

    // Format 4 added the following cases.

    case recurring(RecurringChange)
    case defineHook(Hook)
    case removeHook(ExactText)
    /// Applies `releaseHold` to every `keep` consumer whose hold is exactly at `from`.
    case releaseHolds(from: UInt64, through: UInt64)
    /// These messages were moved to `deadTo`.
    case moved(ExactText, [UInt64])
    /// Drops the reason and the lease of these dead or redriven messages, to store them in `PackedMessages`.
    case pack(ExactText, [UInt64])
    /// Replaces `advance` if groups or priorities are in use: moves the frontier and these cursors of `LaneCursors`.
    case advanceLanes(ExactText, frontier: UInt64, [LaneCursor], gap: Bool)
    /// These messages of the same batch were sent to the consumer under a key.
    case rememberKeys(ExactText, [SentKey])
    /// Drops the keys of the messages up to this id.
    case forgetKeys(ExactText, through: UInt64)
    /// Starts a move task, or stores the progress of the newest one.
    case moveTask(ExactText, MoveTask)

    // Format 5 added the following cases.

    /// Adds to the consumer's totals.
    indirect case count(ExactText, Departures)
    /// Sets `Consumer.hasWorkers`.
    case noteWorkers(ExactText)
    /// Replaces the one with the same stamp, if any.
    indirect case addFormerFilter(FormerFilter)
    case removeFormerFilter(HybridTimestamp)

    /// Since format 6.
    indirect case history(HistoryChange)

    /// Makes the cleaner begin an erasure that covers this record, and changes no state. Since format 7.
    case requestErasure
    /// Replaces `Consumer.periods`. The outcomes up to `unknownThrough` become unknown. Since format 7.
    case setPeriods(ExactText, [MessageFilter.Period], unknownThrough: UInt64 = 0)

    /// Since format 8.
    indirect case removed(ExactText, ended: HybridTimestamp, RemovedQueueChange)
}

/// A scheduled draft in its stored form.
package struct Schedule: Hashable, Sendable {
    let due: Timestamp
    let payload: [UInt8]

    package init(_ draft: Draft, due: Timestamp) {
        self.due = due
        payload = Command.unstampedPayload(of: draft)
    }

    init(due: Timestamp, payload: [UInt8]) throws(ByteCodingError) {
        _ = try Command(payload: payload)
        self.due = due
        self.payload = payload
    }

    /// The schedule in the payload of a log entry; nil if the entry is something else.
    package init?(record payload: [UInt8]) throws(ByteCodingError) {
        guard try Command.parties(of: payload) == nil,
            case .schedule(let schedule, _)? = try ConsumerRecord(body: RecordPayload.body(of: payload)).changes.first
        else { return nil }
        self = schedule
    }

    var encodedSize: Int { 18 + payload.count }

    package func decoded(number: UInt64) -> ScheduledDraft {
        ScheduledDraft(number: number, due: due, draft: Command.draft(ofOwn: payload))
    }

    /// Every initializer ensures that the payload is a message.
    package var recipient: String { (try? Command.parties(of: payload))?.recipient ?? "" }
}

/// The body of a log entry of kind `record`: a series of changes, each a tag followed by its fields.
package struct ConsumerRecord: Hashable, Sendable {
    /// The numbers are stored on disk: never change or reuse one.
    fileprivate enum ChangeTag: UInt8 {
        case define = 1
        case remove = 2
        case seek = 3
        case ackThrough = 4
        case advance = 5
        case releaseHold = 6
        case open = 7
        case close = 8
        case schedule = 9
        case unschedule = 10
        case deleteMessage = 11
        case releaseHolds = 12
        case moved = 13
        case loggedSchedule = 14
        case pack = 15
        case advanceLanes = 16
        case recurring = 20
        case defineHook = 30
        case removeHook = 31
        case rememberKeys = 40
        case forgetKeys = 41
        case moveTask = 42
        case count = 50
        case noteWorkers = 51
        case addFormerFilter = 52
        case removeFormerFilter = 53
        case history = 60
        case requestErasure = 75
        case setPeriods = 80
        case removed = 90
    }

    package var changes: [ConsumerChange]

    package init(_ changes: [ConsumerChange]) { self.changes = changes }

    package init(body: ArraySlice<UInt8>) throws(ByteCodingError) {
        var reader = ByteReader(body)
        changes = []
        while !reader.isAtEnd { changes.append(try Self.change(from: &reader)) }
    }

    package var body: [UInt8] { changes.reduce(into: []) { Self.append($1, to: &$0) } }

    /// The detail of a nack in the payload of a log record; nil if the record is something else.
    package static func detail(in payload: [UInt8]) throws -> String? {
        let change = try ConsumerRecord(body: RecordPayload.body(of: payload)).changes.first
        return if case .history(.detail(_, _, let text))? = change { text } else { nil }
    }

    private static func change(from reader: inout ByteReader) throws(ByteCodingError) -> ConsumerChange {
        switch try reader.tag(ChangeTag.self) {
        case .define: try .define(reader.consumer())
        case .remove: try .remove(reader.name())
        case .seek: try .seek(reader.name(), after: reader.id())
        case .ackThrough: try .ackThrough(reader.name(), reader.id())
        case .advance: try .advance(reader.name(), to: reader.id(), gap: reader.flag())
        case .releaseHold: try .releaseHold(reader.name(), through: reader.id())
        case .open: try .open(reader.name(), reader.openMessages())
        case .close: try .close(reader.name(), reader.ids(), isAck: reader.flag())
        case .schedule: try .schedule(reader.schedule())
        case .unschedule: try .unschedule(reader.ids())
        case .requestErasure: .requestErasure
        case .deleteMessage: try .deleteMessage(reader.id())
        case .recurring: try .recurring(reader.recurringChange())
        case .defineHook: try .defineHook(reader.hook())
        case .removeHook: try .removeHook(reader.name())
        case .releaseHolds: try .releaseHolds(from: reader.id(), through: reader.id())
        case .moved: try .moved(reader.name(), reader.ids())
        case .loggedSchedule: try .schedule(reader.schedule(), isLogged: true)
        case .rememberKeys: try .rememberKeys(reader.name(), reader.sentKeys())
        case .forgetKeys: try .forgetKeys(reader.name(), through: reader.id())
        case .moveTask: try .moveTask(reader.name(), reader.moveTask())
        case .count: try .count(reader.name(), reader.departures())
        case .noteWorkers: try .noteWorkers(reader.name())
        case .addFormerFilter: try .addFormerFilter(reader.formerFilter())
        case .removeFormerFilter: try .removeFormerFilter(reader.stamp())
        case .history: try .history(reader.historyChange())
        case .setPeriods: try .setPeriods(reader.name(), reader.periods(), unknownThrough: reader.id())
        case .removed: try .removed(reader.name(), ended: reader.stamp(), reader.removedQueueChange())
        case .pack: try .pack(reader.name(), reader.ids())
        case .advanceLanes:
            try .advanceLanes(reader.name(), frontier: reader.id(), reader.cursors(), gap: reader.flag())
        }
    }

    static func append(_ change: ConsumerChange, to bytes: inout [UInt8]) {
        switch change {
        case .define(let consumer):
            bytes.begin(.define)
            bytes.append(consumer: consumer)
        case .remove(let name): bytes.begin(.remove, name)
        case .seek(let name, let id): bytes.begin(.seek, name, id)
        case .ackThrough(let name, let id): bytes.begin(.ackThrough, name, id)
        case .advance(let name, let id, let gap):
            bytes.begin(.advance, name, id)
            bytes.append(flag: gap)
        case .advanceLanes(let name, let frontier, let cursors, let gap):
            bytes.begin(.advanceLanes, name, frontier)
            bytes.append(cursors: cursors)
            bytes.append(flag: gap)
        case .releaseHold(let name, let id): bytes.begin(.releaseHold, name, id)
        case .open(let name, let messages):
            bytes.begin(.open, name)
            bytes.append(list: messages) { $0.append(open: $1) }
        case .close(let name, let ids, let isAck):
            bytes.begin(.close, name, ids: ids)
            bytes.append(flag: isAck)
        case .schedule(let schedule, let isLogged):
            bytes.begin(isLogged ? .loggedSchedule : .schedule)
            bytes.append(schedule: schedule)
        case .unschedule(let numbers): bytes.begin(.unschedule, ids: numbers)
        case .requestErasure: bytes.begin(.requestErasure)
        case .deleteMessage(let id): bytes.begin(.deleteMessage, nil, id)
        case .recurring(let change):
            bytes.begin(.recurring)
            bytes.append(change: change)
        case .defineHook(let hook):
            bytes.begin(.defineHook)
            bytes.append(hook: hook)
        case .removeHook(let name): bytes.begin(.removeHook, name)
        case .releaseHolds(let from, let through):
            bytes.begin(.releaseHolds, nil, from)
            bytes.append(littleEndian: through)
        case .moved(let name, let ids): bytes.begin(.moved, name, ids: ids)
        case .rememberKeys(let name, let sent):
            bytes.begin(.rememberKeys, name)
            bytes.append(sent: sent)
        case .forgetKeys(let name, let id): bytes.begin(.forgetKeys, name, id)
        case .moveTask(let name, let task):
            bytes.begin(.moveTask, name)
            bytes.append(task: task)
        case .count(let name, let departures):
            bytes.begin(.count, name)
            bytes.append(departures: departures)
        case .noteWorkers(let name): bytes.begin(.noteWorkers, name)
        case .addFormerFilter(let former):
            bytes.begin(.addFormerFilter)
            bytes.append(former: former)
        case .removeFormerFilter(let ended): bytes.begin(.removeFormerFilter, nil, ended.rawValue)
        case .pack(let name, let ids): bytes.begin(.pack, name, ids: ids)
        case .history(let change):
            bytes.begin(.history)
            bytes.append(history: change)
        case .setPeriods(let name, let periods, let unknownThrough):
            bytes.begin(.setPeriods, name)
            bytes.append(periods: periods)
            bytes.append(littleEndian: unknownThrough)
        case .removed(let name, let ended, let change):
            bytes.begin(.removed, name, ended.rawValue)
            bytes.append(change: change)
        }
    }
}

extension [UInt8] {
    /// Appends a change's tag, and the fields with which most changes start.
    fileprivate mutating func begin(
        _ tag: ConsumerRecord.ChangeTag,
        _ name: ExactText? = nil,
        _ id: UInt64? = nil,
        ids: [UInt64]? = nil
    ) {
        append(tag.rawValue)
        if let name { append(name: name) }
        if let id { append(littleEndian: id) }
        if let ids { append(ids: ids) }
    }
}

extension ConsumerChange {
    /// Creates a consumer.
    package static func create(
        _ name: ExactText,
        _ settings: ConsumerSettings,
        after: UInt64 = 0,
        at stamp: HybridTimestamp = .zero
    ) -> Self {
        .define(Consumer(name: name, created: stamp, settings: settings, after: after))
    }
}
