package import Coding
package import Messaging

/// One decision of the primary. It holds absolute values, so applying it needs no clock and no log.
package enum ConsumerChange: Hashable, Sendable {
    /// Creates a consumer, or replaces only the settings of an existing one.
    case define(Consumer)
    case remove(ExactText)
    case seek(ExactText, after: UInt64)
    case ackThrough(ExactText, UInt64)
    /// Moves the position past newly leased messages, and past removed ones if `gap` is set.
    case advance(ExactText, to: UInt64, gap: Bool)
    /// No message between the position and this id matches, so a `keep` consumer need not hold them.
    case release(ExactText, through: UInt64)
    case open(ExactText, [OpenMessage])
    case close(ExactText, [UInt64], isAck: Bool)
    /// The record's index becomes the schedule's number, so a record has at most one of these.
    case schedule(Schedule)
    case unschedule([UInt64])
    case deleteMessage(UInt64)
}

/// A scheduled draft in its stored form.
package struct Schedule: Hashable, Sendable {
    let due: Timestamp
    let payload: [UInt8]

    package init(_ draft: Draft, due: Timestamp) { (self.due, payload) = (due, Command.unstampedPayload(of: draft)) }

    init(due: Timestamp, payload: [UInt8]) throws(ByteCodingError) {
        _ = try Command(payload: payload)
        (self.due, self.payload) = (due, payload)
    }

    var encodedSize: Int { 18 + payload.count }

    package func decoded(number: UInt64) -> ScheduledDraft {
        guard case .message(let draft, _)? = try? Command(payload: payload) else {
            preconditionFailure("the validated draft \(number) can't be decoded")
        }
        return ScheduledDraft(number: number, due: due, draft: draft)
    }

    func matches(_ filter: ConsumerFilter) -> Bool { (try? Command.parties(of: payload)).map(filter.matches) ?? false }
}

/// The body of a log entry of kind `record`: a series of changes, each a tag followed by its fields.
package struct ConsumerRecord: Hashable, Sendable {
    private enum ChangeTag: UInt8 {
        case define = 1
        case remove, seek, ackThrough, advance, release, open, close, schedule, unschedule, deleteMessage
    }

    package var changes: [ConsumerChange]

    package init(_ changes: [ConsumerChange]) { self.changes = changes }

    package init(body: ArraySlice<UInt8>) throws(ByteCodingError) {
        var reader = ByteReader(body)
        changes = []
        while !reader.isAtEnd { changes.append(try Self.change(from: &reader)) }
    }

    package var body: [UInt8] { changes.reduce(into: []) { Self.append($1, to: &$0) } }

    /// The messages that this record deletes.
    package var deletedIDs: [UInt64] { changes.compactMap { if case .deleteMessage(let id) = $0 { id } else { nil } } }

    private static func change(from reader: inout ByteReader) throws(ByteCodingError) -> ConsumerChange {
        switch try reader.tag(ChangeTag.self) {
        case .define: try .define(reader.consumer())
        case .remove: try .remove(reader.name())
        case .seek: try .seek(reader.name(), after: reader.id())
        case .ackThrough: try .ackThrough(reader.name(), reader.id())
        case .advance: try .advance(reader.name(), to: reader.id(), gap: reader.flag())
        case .release: try .release(reader.name(), through: reader.id())
        case .open: try .open(reader.name(), reader.openMessages())
        case .close: try .close(reader.name(), reader.ids(), isAck: reader.flag())
        case .schedule: try .schedule(reader.schedule())
        case .unschedule: try .unschedule(reader.ids())
        case .deleteMessage: try .deleteMessage(reader.id())
        }
    }

    static func append(_ change: ConsumerChange, to bytes: inout [UInt8]) {
        func begin(_ tag: ChangeTag, _ name: ExactText? = nil, _ id: UInt64? = nil) {
            bytes.append(tag.rawValue)
            if let name { bytes.append(name: name) }
            if let id { bytes.append(littleEndian: id) }
        }
        switch change {
        case .define(let consumer):
            begin(.define)
            bytes.append(consumer: consumer)
        case .remove(let name): begin(.remove, name)
        case .seek(let name, let id): begin(.seek, name, id)
        case .ackThrough(let name, let id): begin(.ackThrough, name, id)
        case .advance(let name, let id, let gap):
            begin(.advance, name, id)
            bytes.append(flag: gap)
        case .release(let name, let id): begin(.release, name, id)
        case .open(let name, let messages):
            begin(.open, name)
            bytes.append(list: messages) { $0.append(open: $1) }
        case .close(let name, let ids, let isAck):
            begin(.close, name)
            bytes.append(ids: ids)
            bytes.append(flag: isAck)
        case .schedule(let schedule):
            begin(.schedule)
            bytes.append(schedule: schedule)
        case .unschedule(let numbers):
            begin(.unschedule)
            bytes.append(ids: numbers)
        case .deleteMessage(let id): begin(.deleteMessage, nil, id)
        }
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
