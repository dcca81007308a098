import TandemCoding

/// Encodes each row of a table as its difference from the previous row. A node holds several encoded copies of the
/// table while it takes a snapshot, and neighboring consumers differ in little more than their names.
///
/// A row is its length (3 bytes), then for every eight bytes a bit mask and the bytes that differ. Rows are compared
/// from their ends, because they start with a name of variable length.
struct RowDelta {
    /// The last row that was encoded or decoded.
    private(set) var row: [UInt8] = []

    static func encodedSizeMax(rows: Int, bytes: Int) -> Int { 4 * rows + bytes + bytes / 8 }

    mutating func encode(_ next: ArraySlice<UInt8>, into bytes: inout [UInt8]) {
        resize(to: next.count)
        bytes.append(littleEndian: UInt64(next.count), bytes: 3)
        for start in stride(from: 0, to: row.count, by: 8) {
            let mask = bytes.count
            bytes.append(0)
            for index in start..<min(start + 8, row.count) where row[index] != next[next.startIndex + index] {
                row[index] = next[next.startIndex + index]
                bytes[mask] |= 1 << (index - start)
                bytes.append(row[index])
            }
        }
    }

    mutating func decode(from reader: inout ByteReader) throws(ByteCodingError) {
        resize(to: Int(try reader.number(bytes: 3)))
        for start in stride(from: 0, to: row.count, by: 8) {
            var mask = try reader.number(bytes: 1)
            while mask != 0 {
                let index = start + mask.trailingZeroBitCount
                guard index < row.count else { throw ByteCodingError("a row has a change after its end") }
                row[index] = UInt8(try reader.number(bytes: 1))
                mask &= mask - 1
            }
        }
    }

    private mutating func resize(to count: Int) {
        if count < row.count { row.removeFirst(row.count - count) }
        if count > row.count { row = [UInt8](repeating: 0, count: count - row.count) + row }
    }
}
