package import TandemCoding

/// A log record that replaces a range of ids with a *block*, which holds copies of the items still needed. Items that
/// the block omits are removed. The copies keep their ids and bytes, so the original entries can be trimmed.
package struct Carry: Equatable, Sendable {
    /// A message, or the record of a pending schedule.
    package struct Item: Equatable, Sendable {
        package static let overhead: Int = 12

        package let id: UInt64
        let bytes: ArraySlice<UInt8>

        package init(id: UInt64, payload: [UInt8]) { self.init(id: id, bytes: payload[...]) }

        init(id: UInt64, bytes: ArraySlice<UInt8>) {
            self.id = id
            self.bytes = bytes
        }

        package var payload: [UInt8] { Array(bytes) }
        package var isMessage: Bool { bytes.first == Command.messageKind }
        package var byteCount: Int { bytes.count + Self.overhead }
        /// Where a decoded item is in its carry's payload, including its id and length.
        package var location: Range<Int> { bytes.startIndex - Self.overhead..<bytes.endIndex }
        /// Nil if the item is a schedule record.
        package var envelope: Envelope? {
            get throws(ByteCodingError) { try Envelope(payload: bytes) }
        }
        package var stamp: HybridTimestamp { Command.stamp(of: Array(bytes.prefix(9))) ?? .zero }
    }

    /// How many unhandled messages leave each consumer with this carry. Unlike `losses`, these counts are exact.
    package struct Totals: Equatable, Sendable {
        package let time: Timestamp
        package var dropped: [ExactText: UInt64] = [:]
        package var expired: [ExactText: UInt64] = [:]
        /// The part of `expired` that are dead letters.
        package var expiredDead: [ExactText: UInt64] = [:]

        package init(time: Timestamp) { self.time = time }
    }

    package var ids: ClosedRange<UInt64>
    /// The items in ascending id order. `stubs` has the same order.
    package var items: [Item] = []
    package var stubs: [KeyStub] = []
    /// If `ids` ends inside an existing block, the rest of that block, which this carry does not replace.
    package var remainder: Block.Summary?
    /// The index of the last log entry whose content this carry removes; 0 if it removes none.
    package var lastEntryToErase: UInt64 = 0
    /// The last message that the policy removed before the cluster's first carry.
    package var prefixGap: UInt64 = 0
    /// For each rule, the id of the last message that this carry removes because of the rule's limits. The empty name
    /// stands for the cluster's policy.
    package var gaps: [ExactText: UInt64] = [:]
    /// How many unhandled messages each consumer loses to a limit, as of the sweep. These consumers get a gap.
    package var losses: [ExactText: UInt64] = [:]
    /// Set just before the carry is proposed. Since format 5.
    package var totals: Totals?

    package init(ids: ClosedRange<UInt64>) { self.ids = ids }

    package var isEmpty: Bool { items.isEmpty && stubs.isEmpty }

    /// Describes the block; nil if it is empty.
    package var summary: Block.Summary? {
        let firsts = [items.first?.id, stubs.first?.ids.lowerBound].compactMap { $0 }
        guard let first = firsts.min() else { return nil }
        return Block.Summary(
            ids: first...max(items.last?.id ?? 0, stubs.last?.ids.lowerBound ?? 0),
            firstMessage: items.first(where: \.isMessage)?.id ?? 0,
            lastStamp: max(items.last?.stamp ?? .zero, stubs.last?.stamp ?? .zero),
            messageCount: UInt32(items.count(where: \.isMessage)),
            stubCount: UInt32(stubs.count),
            byteCount: UInt32(items.reduce(stubs.count * KeyStub.byteCount) { $0 + $1.byteCount })
        )
    }

    /// Returns a carry with only the items and stubs after `id`.
    package func part(after id: UInt64) -> Carry {
        var part = self
        part.items = Array(items.drop { $0.id <= id })
        part.stubs = Array(stubs.drop { $0.ids.lowerBound <= id })
        return part
    }

    /// One carry with the effect of this one and `next`. No block may lie between the two.
    package func followed(by next: Carry) -> Carry {
        var joined = Carry(ids: ids.lowerBound...next.ids.upperBound)
        joined.items = items + next.items
        joined.stubs = stubs + next.stubs
        joined.remainder = next.remainder
        joined.lastEntryToErase = max(lastEntryToErase, next.lastEntryToErase)
        joined.prefixGap = max(prefixGap, next.prefixGap)
        joined.gaps = gaps.merging(next.gaps) { max($0, $1) }
        joined.losses = losses.merging(next.losses) { $0 + $1 }
        return joined
    }
}

/// The payload of a carry, part of the disk and wire formats. Numbers are little-endian, and a list has a count of 4
/// bytes. The entry's kind is `record`, so a witness does not store it.
///
/// ```
/// 3 (1 byte) │ hlc (8) │ first id (8) │ last id (8) │ lastEntryToErase (8) │ prefixGap (8)
/// remainder   a list of at most one block summary
/// gaps        a list of: rule (2 bytes length, UTF-8), id (8)
/// losses      a list of: consumer (2 bytes length, UTF-8), count (8)
/// stubs       a list of: id (8), count (4), hlc (8), key hash (16), request hash (16)
/// items       a list of: id (8), length (4), payload
/// then any number of extensions, as in a command
/// 1 (totals)  time (8), then dropped, expired and expiredDead, each like losses
/// ```
extension Carry {
    private static let kind: UInt8 = 3
    private static let totalsTag: UInt8 = 1

    package static func isCarry(_ payload: [UInt8]) -> Bool { payload.first == kind }

    /// The payload with a clock reading of zero.
    package var payload: [UInt8] {
        var bytes = [Self.kind]
        bytes.reserveCapacity(128 + Int(summary?.byteCount ?? 0))
        for number in [0, ids.lowerBound, ids.upperBound, lastEntryToErase, prefixGap] {
            bytes.append(littleEndian: number)
        }
        bytes.append(littleEndian: UInt32(remainder == nil ? 0 : 1))
        remainder?.encode(into: &bytes)
        bytes.append(numbers: gaps)
        bytes.append(numbers: losses)
        bytes.append(littleEndian: UInt32(stubs.count))
        for stub in stubs { stub.encode(into: &bytes) }
        bytes.append(littleEndian: UInt32(items.count))
        for item in items {
            bytes.append(littleEndian: item.id)
            bytes.append(littleEndian: UInt32(item.bytes.count))
            bytes += item.bytes
        }
        guard let totals else { return bytes }
        var value: [UInt8] = []
        value.append(littleEndian: totals.time.millisecondsSinceEpoch)
        for numbers in [totals.dropped, totals.expired, totals.expiredDead] { value.append(numbers: numbers) }
        bytes.append(Self.totalsTag)
        bytes.append(littleEndian: UInt32(value.count))
        return bytes + value
    }

    package init(payload: [UInt8]) throws(ByteCodingError) {
        guard Self.isCarry(payload) else { throw ByteCodingError("the entry is not a carry") }
        var reader = ByteReader(payload[...])
        _ = try reader.take(9)
        ids = try reader.indexRange()
        lastEntryToErase = try reader.index()
        prefixGap = try reader.index()
        for _ in 0..<(try reader.number(bytes: 4)) { remainder = try Block.Summary(from: &reader) }
        gaps = try reader.numbers()
        losses = try reader.numbers()
        for _ in 0..<(try reader.number(bytes: 4)) {
            let stub = try KeyStub(from: &reader)
            try requireNext(stub.ids.lowerBound, after: stubs.last?.ids.lowerBound)
            stubs.append(stub)
        }
        for _ in 0..<(try reader.number(bytes: 4)) {
            let item = try Item(from: &reader)
            try requireNext(item.id, after: items.last?.id)
            items.append(item)
        }
        var found: Totals?
        try reader.readExtensions { tag, reader throws(ByteCodingError) in
            guard tag == Self.totalsTag else { return false }
            found = Totals(time: min(Timestamp(millisecondsSinceEpoch: try reader.number(bytes: 8)), .latest))
            found?.dropped = try reader.numbers()
            found?.expired = try reader.numbers()
            found?.expiredDead = try reader.numbers()
            return true
        }
        totals = found
    }

    /// Decodes a part of a payload that consists of whole items.
    package static func items(in bytes: [UInt8]) throws(ByteCodingError) -> [Item] {
        var reader = ByteReader(bytes[...])
        var items: [Item] = []
        while !reader.isAtEnd { items.append(try Item(from: &reader)) }
        return items
    }

    private func requireNext(_ id: UInt64, after previous: UInt64?) throws(ByteCodingError) {
        guard ids.contains(id), id > (previous ?? 0) else { throw ByteCodingError("carried id \(id) is out of order") }
    }
}

extension Carry.Item {
    fileprivate init(from reader: inout ByteReader) throws(ByteCodingError) {
        id = try reader.index()
        let length = Int(try reader.number(bytes: 4))
        bytes = try reader.take(length)
    }
}

extension [Carry.Item] {
    /// The payload of the item with this id. The items must be in ascending order.
    package func payload(of id: UInt64) -> [UInt8]? {
        let position = partitionPoint(count) { self[$0].id >= id }
        return position < count && self[position].id == id ? self[position].payload : nil
    }
}

extension [UInt8] {
    /// Appends the pairs in sorted order, so that every node encodes them identically.
    mutating func append(numbers: [ExactText: UInt64]) {
        append(littleEndian: UInt32(numbers.count))
        for (name, number) in numbers.sorted(by: { $0.key < $1.key }) {
            append(name.text, lengthBytes: 2)
            append(littleEndian: number)
        }
    }
}

extension ByteReader {
    mutating func numbers() throws(ByteCodingError) -> [ExactText: UInt64] {
        var numbers: [ExactText: UInt64] = [:]
        for _ in 0..<(try number(bytes: 4)) {
            let name = ExactText(try text(lengthBytes: 2))
            numbers[name] = try index()
        }
        return numbers
    }

    /// Reads a log index. No log grows to 2^62 entries, and the limit keeps arithmetic on indexes from overflowing.
    mutating func index() throws(ByteCodingError) -> UInt64 {
        let index = try number(bytes: 8)
        guard index < 1 << 62 else { throw ByteCodingError("index \(index) is out of range") }
        return index
    }

    mutating func indexRange() throws(ByteCodingError) -> ClosedRange<UInt64> {
        let first = try index()
        let last = try index()
        guard 0 < first, first <= last else { throw ByteCodingError("ids \(first) to \(last) are not a range") }
        return first...last
    }
}

extension Message {
    /// Decodes the message stored under an id; nil if the payload is missing or is a record.
    package init?(_ payload: [UInt8]?, id: UInt64) throws(ByteCodingError) {
        guard let payload, payload.first != RecordPayload.kind else { return nil }
        switch try Command(payload: payload) {
        case .message(let draft, let hlc): self.init(draft, id: id, hlc: hlc)
        }
    }
}
