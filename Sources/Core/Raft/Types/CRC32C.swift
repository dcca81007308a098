import CTandemChecksum

/// CRC-32C (Castagnoli; RFC 3720 appendix B.4).
package struct CRC32C: Sendable {
    private var remainder: UInt32

    /// Starts a checksum. `seed` is the value of an earlier checksum to continue, or 0.
    package init(seed: UInt32 = 0) { remainder = ~seed }

    package var value: UInt32 { ~remainder }

    package mutating func update(byte: UInt8) { remainder = cchecksum_crc32c_number(remainder, UInt64(byte), 1) }

    package mutating func update(littleEndian word: UInt64) {
        remainder = cchecksum_crc32c_number(remainder, word, 8)
    }

    package mutating func update(_ bytes: [UInt8]) { remainder = cchecksum_crc32c(remainder, bytes, bytes.count) }

    package mutating func update(_ bytes: ArraySlice<UInt8>) {
        remainder = bytes.withUnsafeBufferPointer { cchecksum_crc32c(remainder, $0.baseAddress, $0.count) }
    }

    /// The four bytes to append so that the checksum becomes `value`. Such bytes always exist.
    package func bytes(leadingTo value: UInt32) -> [UInt8] {
        var needed = ~value
        for _ in 0..<32 { needed = needed >> 31 == 1 ? (needed ^ Self.polynomial) << 1 | 1 : needed << 1 }
        needed ^= remainder
        return (0..<4).map { UInt8(truncatingIfNeeded: needed >> (8 * $0)) }
    }

    private static let polynomial: UInt32 = 0x82F6_3B78
}
