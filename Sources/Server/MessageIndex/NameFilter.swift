import TandemBroker
import TandemRaft
import TandemStorage

/// A Bloom filter of the recipients and senders in a full shard, so that a search skips the shards without its names.
struct NameFilter: Sendable {
    /// Empty if any name may be in the shard.
    private(set) var bytes: [UInt8] = []

    /// A shard with more names has no filter, which bounds the memory to 125 kB per shard.
    static let namesMax = 100_000
    /// The filter omits the names in this range. They belong to lanes, and every message may have its own.
    static let omitted: Range<ExactText> = "\u{3}"..<" "
    /// These give about 1 % false positives.
    private static let bitsPerName = 10
    private static let probes: UInt64 = 5

    init(bytes: [UInt8] = []) { self.bytes = bytes }

    init(names: [ExactText]) {
        guard names.count <= Self.namesMax else { return }
        bytes = [UInt8](repeating: 0, count: names.count * Self.bitsPerName / 8 + 32)
        for name in names {
            for bit in bits(of: name) { bytes[bit / 8] |= 1 << (bit % 8) }
        }
    }

    /// False if the shard has no match for the query.
    func mayMatch(_ query: IndexQuery) -> Bool {
        bytes.isEmpty || query.nameConditions.allSatisfy { lists in lists.contains { mayContain($0.name) } }
    }

    func mayContain(_ name: ExactText) -> Bool {
        guard !bytes.isEmpty, !Self.omitted.contains(name) else { return true }
        return bits(of: name).allSatisfy { bytes[$0 / 8] & (1 << ($0 % 8)) != 0 }
    }

    /// Double hashing. The filter is stored, so the hash must be the same in every process.
    private func bits(of name: ExactText) -> some Sequence<Int> {
        let first = UInt64(ArraySlice(name.text.utf8).checksum)
        let step = (first &* 0x9E37_79B9_7F4A_7C15) >> 32 | 1
        let count = UInt64(bytes.count * 8)
        return (0..<Self.probes).lazy.map { Int((first + $0 * step) % count) }
    }
}
