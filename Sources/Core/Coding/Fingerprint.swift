/// A 128-bit hash that is the same in every process: SipHash-2-4 with a fixed key. It is stored on disk.
package struct Fingerprint: Hashable, Comparable, Sendable {
    private let low: UInt64
    private let high: UInt64

    package init(of bytes: ArraySlice<UInt8>) {
        var state = State()
        bytes.withUnsafeBytes { bytes in
            let whole = bytes.count & ~7
            for offset in stride(from: 0, to: whole, by: 8) {
                state.absorb(UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
            }
            var last = UInt64(truncatingIfNeeded: bytes.count) << 56
            for offset in whole..<bytes.count { last |= UInt64(bytes[offset]) << UInt64(8 * (offset - whole)) }
            state.absorb(last)
        }
        state.v2 ^= 0xEE
        low = state.squeeze()
        state.v1 ^= 0xDD
        high = state.squeeze()
    }

    package init(from reader: inout ByteReader) throws(ByteCodingError) {
        low = try reader.number(bytes: 8)
        high = try reader.number(bytes: 8)
    }

    package func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: low)
        bytes.append(littleEndian: high)
    }

    package static func < (left: Self, right: Self) -> Bool { (left.high, left.low) < (right.high, right.low) }

    /// The key is the bytes 0 to 15, so that the published test vectors apply.
    private struct State {
        var v0: UInt64 = 0x736F_6D65_7073_6575 ^ 0x0706_0504_0302_0100
        var v1: UInt64 = 0x646F_7261_6E64_6F6D ^ 0x0F0E_0D0C_0B0A_0908 ^ 0xEE
        var v2: UInt64 = 0x6C79_6765_6E65_7261 ^ 0x0706_0504_0302_0100
        var v3: UInt64 = 0x7465_6462_7974_6573 ^ 0x0F0E_0D0C_0B0A_0908

        mutating func absorb(_ word: UInt64) {
            v3 ^= word
            round()
            round()
            v0 ^= word
        }

        mutating func squeeze() -> UInt64 {
            round()
            round()
            round()
            round()
            return v0 ^ v1 ^ v2 ^ v3
        }

        @inline(__always) private mutating func round() {
            v0 &+= v1
            v1 = (v1 &<< 13 | v1 &>> 51) ^ v0
            v0 = v0 &<< 32 | v0 &>> 32
            v2 &+= v3
            v3 = (v3 &<< 16 | v3 &>> 48) ^ v2
            v0 &+= v3
            v3 = (v3 &<< 21 | v3 &>> 43) ^ v0
            v2 &+= v1
            v1 = (v1 &<< 17 | v1 &>> 47) ^ v2
            v2 = v2 &<< 32 | v2 &>> 32
        }
    }
}
