import TandemStorage

/// A hash table from the attributes in a range of log entries to the entries that may have them.
///
/// The low 11 bits of an attribute's hash select one of 2,048 *rows*. A row is a list of *postings* of 32 bits:
///
/// ```text
/// the high 15 bits of the hash │ whole group (1 bit) │ the entry's offset from the table's first entry (16 bits)
/// ```
///
/// For example, a table starts at entry 1000, and entry 1070 has an attribute with the hash 0xABCD_1234. Row 0x234 then
/// gets the posting 0xABCC_0046, with the offset 70. If entry 1100 has that attribute too, it adds no posting, but sets
/// the bit "whole group": 0xABCD_0046. That posting stands for the offsets 64 to 127, so a frequent value takes little
/// space.
///
/// Different attributes can share these 26 bits. So a table only rules entries out, and a reader checks the others.
struct AttributeTable: Sendable {
    /// As many entries as a `UInt64` has bits. See `AttributeMatches`.
    static let groupSize: Int = 64
    static let entriesMax: Int = 1 << 16
    /// Keeps a typical row within a quarter of a database page, and false matches rare.
    static let postingsMax: Int = 1 << 19

    /// Every attribute in these entries has a posting.
    private(set) var entries: ClosedRange<UInt64>
    /// Empty until there is a posting.
    private(set) var rows: [[AttributePosting]] = []
    private(set) var postingCount: Int = 0

    init(startingAt first: UInt64) { entries = first...first }

    /// Whether this entry directly follows the table's last one, and fits.
    func canContinue(at index: UInt64) -> Bool {
        index == entries.upperBound + 1 && index - entries.lowerBound < Self.entriesMax
            && postingCount < Self.postingsMax
    }

    /// Covers as many of the entries up to `last` as fit.
    mutating func extend(toward last: UInt64) {
        entries = entries.lowerBound...min(last, entries.lowerBound + UInt64(Self.entriesMax - 1))
    }

    /// Adds an attribute of the table's last entry.
    ///
    /// - Parameter isInBlock: whether the entry holds a block. A group of blocks is too large to be read in vain.
    mutating func add(_ hash: AttributeHash, isInBlock: Bool) {
        if rows.isEmpty { rows = Array(repeating: [], count: AttributeHash.rowCount) }
        let posting = AttributePosting(hash, offset: Int(entries.upperBound - entries.lowerBound))
        if let previous = rows[hash.row].last, previous.mayBelong(to: hash), previous.group == posting.group {
            if previous.isWholeGroup || previous.offset == posting.offset { return }
            if !isInBlock {
                rows[hash.row][rows[hash.row].count - 1].extendToGroup()
                return
            }
        }
        rows[hash.row].append(posting)
        postingCount += 1
    }

    func find(_ search: inout AttributeSearch) -> AttributeMatches {
        guard postingCount > 0 else { return AttributeMatches(noneOf: entries) }
        return search.run(in: entries) { hash, matches in
            rows[hash.row].withUnsafeBytes { matches.add(hash, fromRow: $0) }
        }
    }
}

/// The CRC-32C of an attribute's name and value. It is stored, so it must be the same in every release.
struct AttributeHash: Hashable, Sendable {
    static let rowCount: Int = 1 << 11

    let value: UInt32

    /// - Parameter stored: the bytes that a payload has for the attribute. See `StoredFields.encodedAttribute`.
    init(stored: ArraySlice<UInt8>) { value = stored.checksum }

    var row: Int { Int(value) & (Self.rowCount - 1) }
}

/// See `AttributeTable`. A file stores it as it is in memory, which is little-endian on every supported platform.
struct AttributePosting: BitwiseCopyable, Sendable {
    private static var hashMask: UInt32 { 0xFFFE_0000 }
    private static var wholeGroupBit: UInt32 { 0x1_0000 }
    private static var offsetMask: UInt32 { 0xFFFF }

    private(set) var bits: UInt32

    init(_ hash: AttributeHash, offset: Int) { bits = (hash.value & Self.hashMask) | UInt32(UInt16(offset)) }

    var offset: Int { Int(bits & Self.offsetMask) }
    var group: Int { offset / AttributeTable.groupSize }
    var isWholeGroup: Bool { bits & Self.wholeGroupBit != 0 }

    /// - Parameter hash: one that selects this posting's row.
    func mayBelong(to hash: AttributeHash) -> Bool { (bits ^ hash.value) & Self.hashMask == 0 }

    mutating func extendToGroup() { bits |= Self.wholeGroupBit }
}
