/// The *candidates* in a range of entries: those that may have a search's attributes. The others certainly lack them.
package struct AttributeMatches: Sendable {
    package let entries: ClosedRange<UInt64>
    /// Whether the index knows nothing about the entries, so that all are candidates.
    private var includesAll: Bool
    /// Otherwise, a bit for each entry, by its offset from the first one. Empty until a candidate is added.
    private var groups: [UInt64] = []

    private static var groupSize: Int { AttributeTable.groupSize }

    package init(anyOf entries: ClosedRange<UInt64>) {
        self.entries = entries
        includesAll = true
    }

    init(noneOf entries: ClosedRange<UInt64>) {
        self.entries = entries
        includesAll = false
    }

    /// Whether no candidate was added.
    var isEmpty: Bool { !includesAll && groups.isEmpty }

    /// Adds the entries of the postings that may belong to a hash.
    mutating func add(_ hash: AttributeHash, fromRow row: UnsafeRawBufferPointer) {
        for start in stride(from: 0, to: row.count, by: MemoryLayout<AttributePosting>.size) {
            let posting = row.loadUnaligned(fromByteOffset: start, as: AttributePosting.self)
            guard posting.mayBelong(to: hash) else { continue }
            if groups.isEmpty { groups = Array(repeating: 0, count: (entries.count - 1) / Self.groupSize + 1) }
            let bits: UInt64 = posting.isWholeGroup ? .max : 1 << UInt64(posting.offset % Self.groupSize)
            groups[posting.group] |= bits
        }
    }

    /// - Parameter other: has the same entries, and at least one added candidate.
    mutating func formIntersection(_ other: AttributeMatches) {
        if includesAll {
            self = other
        } else {
            for group in groups.indices { groups[group] &= other.groups[group] }
        }
    }

    /// - Parameter index: one of `entries`.
    package func rulesOut(_ index: UInt64) -> Bool {
        guard !groups.isEmpty else { return !includesAll }
        let (group, bit) = place(of: index)
        return groups[group] & (1 << UInt64(bit)) == 0
    }

    /// The first candidate in a part of `entries` together with those near it; nil if that part has none.
    ///
    /// A run ends only at a whole group without a candidate, because a scan passes a shorter gap faster than it seeks.
    package func firstRun(in range: ClosedRange<UInt64>, newestFirst: Bool) -> ClosedRange<UInt64>? {
        guard !groups.isEmpty else { return includesAll ? range : nil }
        let (low, high) = (place(of: range.lowerBound), place(of: range.upperBound))
        func candidates(in group: Int) -> UInt64 {
            var bits = groups[group]
            if group == low.group { bits &= UInt64.max << UInt64(low.bit) }
            if group == high.group { bits &= UInt64.max >> UInt64(Self.groupSize - 1 - high.bit) }
            return bits
        }
        let (start, end, step) = newestFirst ? (high.group, low.group, -1) : (low.group, high.group, 1)
        guard let near = stride(from: start, through: end, by: step).first(where: { candidates(in: $0) != 0 }) else {
            return nil
        }
        var far = near
        while far != end, candidates(in: far + step) != 0 { far += step }
        let (lowest, highest) = (min(near, far), max(near, far))
        let first = lowest * Self.groupSize + candidates(in: lowest).trailingZeroBitCount
        let last = (highest + 1) * Self.groupSize - 1 - candidates(in: highest).leadingZeroBitCount
        return (entries.lowerBound + UInt64(first))...(entries.lowerBound + UInt64(last))
    }

    private func place(of index: UInt64) -> (group: Int, bit: Int) {
        let offset = Int(index - entries.lowerBound)
        return (offset / Self.groupSize, offset % Self.groupSize)
    }
}
