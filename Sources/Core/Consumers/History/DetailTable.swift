import TandemBroker
import TandemCoding
import TandemCollections

/// Which log records hold the details of open messages' failures. Compaction carries those records.
struct DetailTable: Sendable {
    /// These limits bound the disk space. Beyond them, a consumer's message with the lowest id loses its detail.
    private static let countMaxOfConsumer = 2000
    private static let recordsMax = 20_000
    /// A consumer may have this many even if others have used up `recordsMax`.
    private static let countMinOfConsumer = 4

    /// The record's index, by consumer and message id.
    private(set) var byConsumer = SortedMap<ExactText, SortedMap<UInt64, UInt64>>()
    /// How many messages refer to each record.
    private(set) var records = SortedMap<UInt64, Int>()
    private(set) var encodedSize = 0

    var isEmpty: Bool { records.isEmpty }

    mutating func add(_ record: UInt64, for id: UInt64, of name: ExactText) {
        set(record, for: id, of: name)
        let limit = records.count > Self.recordsMax ? Self.countMinOfConsumer : Self.countMaxOfConsumer
        guard (byConsumer[name]?.count ?? 0) > limit, let oldest = byConsumer[name]?.first?.key else { return }
        set(nil, for: oldest, of: name)
    }

    mutating func set(_ record: UInt64?, for id: UInt64, of name: ExactText) {
        var previous: UInt64?
        byConsumer.update(name, default: SortedMap()) { messages in
            previous = if let record { messages.set(id, record) } else { messages.remove(id) }
            return !messages.isEmpty
        }
        if let previous { count(previous, of: name, sign: -1) }
        if let record { count(record, of: name, sign: 1) }
    }

    private mutating func count(_ record: UInt64, of name: ExactText, sign: Int) {
        encodedSize += sign * (22 + name.text.utf8.count)
        records.update(record, default: 0) { references in
            references += sign
            return references > 0
        }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(byName: byConsumer) { bytes, messages in
            bytes.append(list: messages) {
                $0.append(littleEndian: $1.value)
                $0.append(littleEndian: $1.key)
            }
        }
    }

    mutating func decode(from reader: inout ByteReader) throws(ByteCodingError) {
        for _ in try reader.items() {
            let name = try reader.name()
            for _ in try reader.items() { try set(reader.id(), for: reader.id(), of: name) }
        }
    }
}
