import TandemCoding
import TandemRaft

extension [UInt8] {
    func word(at offset: Int) -> UInt64 { littleEndian(at: offset) }

    mutating func appendZeros(_ count: Int) {
        // Short runs, such as a record's padding, are appended without a temporary array.
        guard count > 8 else { return append(littleEndian: 0, bytes: count) }
        append(contentsOf: [UInt8](repeating: 0, count: count))
    }

    /// The offset of the last non-zero byte at or after `start`, or nil if there is none.
    func lastNonZero(from start: Int) -> Int? {
        var position = count
        while position > start {
            if self[position - 1] != 0 { return position - 1 }
            position -= 1
        }
        return nil
    }
}

extension ArraySlice<UInt8> {
    /// CRC-32C of all bytes.
    package var checksum: UInt32 {
        var checksum = CRC32C()
        checksum.update(self)
        return checksum.value
    }
}
