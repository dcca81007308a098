// Bulk access to UTF-8. Iterating over `String.utf8` costs about ten times as much per byte.
extension String {
    @inlinable @inline(__always)
    package func withBytes<Result>(_ body: (UnsafeBufferPointer<UInt8>) -> Result) -> Result {
        var text = self
        return text.withUTF8(body)
    }

    /// Like `init(decoding:as:)`, but much faster for short strings.
    @usableFromInline package init(repairing bytes: UnsafeBufferPointer<UInt8>) {
        self.init(unsafeUninitializedCapacity: bytes.count) { buffer in
            UnsafeMutableRawBufferPointer(buffer).copyMemory(from: UnsafeRawBufferPointer(bytes))
            return bytes.count
        }
    }

    /// Nil unless the bytes are valid UTF-8.
    @usableFromInline package init?(utf8 bytes: UnsafeBufferPointer<UInt8>) {
        var allBits: UInt8 = 0
        for byte in bytes { allBits |= byte }
        guard allBits >= 0x80 else {
            self.init(repairing: bytes)
            return
        }
        self.init(validating: bytes, as: UTF8.self)
    }
}

extension UnsafeBufferPointer<UInt8> {
    /// Negative, zero or positive if these bytes sort before, with or after the others. Compares eight at a time.
    @inlinable @inline(__always) package func order(against other: Self) -> Int {
        let shared = Swift.min(count, other.count)
        var position = 0
        while position &+ 8 <= shared {
            let left = UnsafeRawBufferPointer(self).loadUnaligned(fromByteOffset: position, as: UInt64.self)
            let right = UnsafeRawBufferPointer(other).loadUnaligned(fromByteOffset: position, as: UInt64.self)
            if left != right { return left.bigEndian < right.bigEndian ? -1 : 1 }
            position &+= 8
        }
        while position < shared, self[position] == other[position] { position &+= 1 }
        return position < shared ? Int(self[position]) &- Int(other[position]) : count &- other.count
    }

    /// Like `elementsEqual`, but compares eight bytes at a time.
    ///
    /// - Parameter ignored: bits that may differ in each byte.
    @inlinable @inline(__always) package func hasSameBytes(as other: Self, ignoring ignored: UInt8 = 0) -> Bool {
        guard count == other.count else { return false }
        guard count >= 8 else { return (0..<count).allSatisfy { (self[$0] ^ other[$0]) & ~ignored == 0 } }
        let (left, right) = (UnsafeRawBufferPointer(self), UnsafeRawBufferPointer(other))
        let mask = ~(UInt64(ignored) &* 0x0101_0101_0101_0101)
        var position = 0
        while true {
            let word = left.loadUnaligned(fromByteOffset: position, as: UInt64.self)
            guard (word ^ right.loadUnaligned(fromByteOffset: position, as: UInt64.self)) & mask == 0 else {
                return false
            }
            if position == count &- 8 { return true }
            // The last word may overlap the one before.
            position = Swift.min(position &+ 8, count &- 8)
        }
    }

    /// The position of the first quote, backslash, control character or non-ASCII byte from `start` on, or the end.
    @inline(__always) func endOfPlainJSON(from start: Int) -> Int {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var position = start
        while position &+ 8 <= count {
            let word = UnsafeRawBufferPointer(self).loadUnaligned(fromByteOffset: position, as: UInt64.self)
                .littleEndian
            // The subtraction sets the top bit of each byte below 0x20. A borrow affects only later bytes.
            let controls = word &- ones &* 0x20
            let quotes = (word ^ ones &* 0x22) &- ones
            let backslashes = (word ^ ones &* 0x5C) &- ones
            let found = (word | controls | quotes | backslashes) & (ones &* 0x80)
            if found != 0 { return position &+ found.trailingZeroBitCount / 8 }
            position &+= 8
        }
        while position < count {
            let byte = self[position]
            if byte < 0x20 || byte >= 0x80 || byte == 0x22 || byte == 0x5C { break }
            position &+= 1
        }
        return position
    }

    /// Like `endOfPlainJSON(from:)`, but also skips valid UTF-8 that is not ASCII.
    @inline(__always) func endOfUnescapedJSON(from start: Int) -> Int {
        var position = start
        while true {
            while position < count, self[position] >= 0x80 {
                guard let length = lengthOfMultibyteScalar(at: position) else { return position }
                position &+= length
            }
            position = endOfPlainJSON(from: position)
            guard position < count, self[position] >= 0x80 else { return position }
        }
    }

    /// The length of the UTF-8 sequence at `start`, whose first byte is not ASCII. Nil if it is invalid (RFC 3629 §4).
    @inline(__always) func lengthOfMultibyteScalar(at start: Int) -> Int? {
        @inline(__always) func continues(_ offset: Int, from lowest: UInt8 = 0x80, to highest: UInt8 = 0xBF) -> Bool {
            start + offset < count && self[start + offset] >= lowest && self[start + offset] <= highest
        }
        // The narrower ranges exclude overlong forms, surrogates and values above U+10FFFF.
        switch self[start] {
        case 0xC2...0xDF: return continues(1) ? 2 : nil
        case 0xE0: return continues(1, from: 0xA0) && continues(2) ? 3 : nil
        case 0xED: return continues(1, to: 0x9F) && continues(2) ? 3 : nil
        case 0xE1...0xEF: return continues(1) && continues(2) ? 3 : nil
        case 0xF0: return continues(1, from: 0x90) && continues(2) && continues(3) ? 4 : nil
        case 0xF1...0xF3: return continues(1) && continues(2) && continues(3) ? 4 : nil
        case 0xF4: return continues(1, to: 0x8F) && continues(2) && continues(3) ? 4 : nil
        default: return nil
        }
    }
}

/// Searches eight bytes at once. A mark is the top bit of a byte. Only the lowest mark is exact, because a borrow can
/// mark later bytes.
extension UInt64 {
    @inline(__always) init(repeating byte: UInt8) { self = 0x0101_0101_0101_0101 &* UInt64(byte) }

    /// - Parameter limit: at most 0x80.
    @inline(__always) func marks(below limit: UInt8) -> UInt64 {
        (self &- UInt64(repeating: limit)) & ~self & UInt64(repeating: 0x80)
    }

    @inline(__always) func marks(of byte: UInt8) -> UInt64 { (self ^ UInt64(repeating: byte)).marks(below: 1) }
}

extension [UInt8] {
    @inlinable package mutating func append(_ text: String) { text.withBytes { append(bytes: $0) } }

    @usableFromInline @inline(never) package mutating func append(bytes: UnsafeBufferPointer<UInt8>) {
        append(contentsOf: bytes)
    }
}
