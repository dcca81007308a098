import TandemBroker
import TandemRaft
import TandemStorage

/// A Bloom filter of the recipients and senders in a full shard, so that a search skips the shards without its names.
struct NameFilter: Sendable {
    /// Empty if any name may be in the shard.
    private(set) var bytes: [UInt8] = []

    /// Bounds the memory per shard. With more than about 200,000 names, false positives become more frequent.
    static let bytesMax = 256_000
    /// A shard with more names has no filter, because over a quarter of its searches would be false positives.
    static let namesMax = 600_000
    /// The filter omits the names in this range. They belong to lanes, and every message may have its own.
    static let omitted: Range<ExactText> = "\u{3}"..<SuccessorList.prefix
    /// These give about 1 % false positives.
    private static let bitsPerName = 10
    private static let probes: UInt64 = 5

    init(bytes: [UInt8] = []) { self.bytes = bytes }

    /// - Parameter hashes: the `hash` of each name.
    init(hashes: [UInt32]) {
        guard hashes.count <= Self.namesMax else { return }
        bytes = [UInt8](repeating: 0, count: min(hashes.count * Self.bitsPerName / 8 + 32, Self.bytesMax))
        for hash in hashes {
            for bit in bits(of: hash) { bytes[bit / 8] |= 1 << (bit % 8) }
        }
    }

    /// False if the shard has no match for the query.
    func mayMatch(_ query: IndexQuery) -> Bool {
        bytes.isEmpty || query.nameConditions.allSatisfy { lists in lists.contains { mayContain($0.name) } }
    }

    func mayContain(_ name: ExactText) -> Bool {
        guard !bytes.isEmpty, !Self.omitted.contains(name) else { return true }
        return bits(of: Self.hash(name.text.utf8)).allSatisfy { bytes[$0 / 8] & (1 << ($0 % 8)) != 0 }
    }

    /// The filter is stored, so the hash and its bits must be the same in every process and in every release.
    static func hash(_ name: some Sequence<UInt8>) -> UInt32 {
        var checksum = CRC32C()
        for byte in name { checksum.update(byte: byte) }
        return checksum.value
    }

    /// Double hashing.
    private func bits(of hash: UInt32) -> some Sequence<Int> {
        let first = UInt64(hash)
        let step = (first &* 0x9E37_79B9_7F4A_7C15) >> 32 | 1
        let count = UInt64(bytes.count * 8)
        return (0..<Self.probes).lazy.map { Int((first + $0 * step) % count) }
    }
}
