/// Reads the Unicode scalars of a stored content in place. Its UTF-8 was validated when it was sent, but its escapes
/// may be broken.
struct ScalarReader {
    private let bytes: UnsafeBufferPointer<UInt8>
    private let decodesEscapes: Bool
    private var position = 0
    private(set) var hasDecodedEscape = false

    /// - Parameter decodesEscapes: whether to decode the escapes of JSON.
    init(_ bytes: UnsafeBufferPointer<UInt8>, decodesEscapes: Bool) {
        self.bytes = bytes
        self.decodesEscapes = decodesEscapes
    }

    /// Skips ASCII characters other than `wanted`, in either case, eight at a time. It may stop earlier, and never
    /// passes a backslash.
    ///
    /// - Returns: the last character that it has skipped.
    @inline(__always) mutating func skipASCII(before wanted: UInt8) -> UInt8? {
        let start = position
        let ones: UInt64 = 0x0101_0101_0101_0101
        let caseBits = ones &* 0x20
        let pattern = (ones &* UInt64(wanted)) | caseBits
        while position &+ 8 <= bytes.count {
            let word = UnsafeRawBufferPointer(bytes).loadUnaligned(fromByteOffset: position, as: UInt64.self)
                .littleEndian
            // The subtraction sets the top bit of each byte that is zero. A borrow affects only later bytes.
            let matches = ((word | caseBits) ^ pattern) &- ones
            let backslashes = (word ^ (ones &* 0x5C)) &- ones
            let stops = (word | matches | backslashes) & (ones &* 0x80)
            guard stops == 0 else {
                position &+= stops.trailingZeroBitCount / 8
                break
            }
            position &+= 8
        }
        return position > start ? bytes[position &- 1] : nil
    }

    @inline(__always) mutating func next() -> UInt32? {
        guard position < bytes.count else { return nil }
        let first = nextByte()
        if first == UInt8(ascii: "\\"), decodesEscapes { return scalarAfterBackslash() }
        guard first >= 0x80 else { return UInt32(first) }
        let length = (~first).leadingZeroBitCount
        var scalar = UInt32(first) & (0x7F &>> UInt32(length))
        for _ in 1..<length { scalar = scalar &<< 6 | UInt32(nextByte() & 0x3F) }
        return scalar
    }

    /// Zero at the end.
    @inline(__always) private mutating func nextByte() -> UInt8 {
        guard position < bytes.count else { return 0 }
        position &+= 1
        return bytes[position &- 1]
    }

    /// Reads the rest of an escape sequence. The backslash of a broken one stands for itself.
    @inline(__always) private mutating func scalarAfterBackslash() -> UInt32 {
        let start = position
        guard let scalar = escapedScalar() else {
            position = start
            return UInt32(UInt8(ascii: "\\"))
        }
        hasDecodedEscape = true
        return scalar
    }

    @inline(__always) private mutating func escapedScalar() -> UInt32? {
        let letter = nextByte()
        switch letter {
        case UInt8(ascii: "u"):
            guard let first = codeUnit() else { return nil }
            guard (0xD800..<0xE000).contains(first) else { return first }
            guard first < 0xDC00, nextByte() == UInt8(ascii: "\\"), nextByte() == UInt8(ascii: "u"),
                let second = codeUnit(), (0xDC00..<0xE000).contains(second)
            else { return nil }
            return 0x10000 + (first & 0x3FF) << 10 + (second & 0x3FF)
        case UInt8(ascii: "b"): return 0x08
        case UInt8(ascii: "t"): return 0x09
        case UInt8(ascii: "n"): return 0x0A
        case UInt8(ascii: "f"): return 0x0C
        case UInt8(ascii: "r"): return 0x0D
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return UInt32(letter)
        default: return nil
        }
    }

    @inline(__always) private mutating func codeUnit() -> UInt32? {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            let digit = nextByte()
            let isHexadecimal = digit &- UInt8(ascii: "0") < 10 || (digit | 0x20) &- UInt8(ascii: "a") < 6
            guard isHexadecimal else { return nil }
            // The low bits of a letter count from 1, and only letters have bit 6 set.
            unit = unit &<< 4 | UInt32((digit & 0xF) &+ 9 &* (digit &>> 6))
        }
        return unit
    }
}
