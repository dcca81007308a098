import TandemSecurity

extension String {
    var md5: [UInt8] { Crypto.md5(Array(utf8)) }
    var sha256: [UInt8] { Crypto.sha256(Array(utf8)) }

    var isFIFOName: Bool { hasSuffix(".fifo") }
    var isQueueName: Bool { isFIFOName ? String(dropLast(5)).isIdentifier(maxLength: 75) : isIdentifier() }

    /// Whether XML 1.0 allows every character, as SQS requires of messages.
    var isXMLText: Bool {
        // A fast path over the bytes. The only other forbidden characters, U+FFFE and U+FFFF, start with 0xEF.
        if utf8.withContiguousStorageIfAvailable({ $0.allSatisfy { $0 >= 0x20 && $0 != 0xEF } }) == true { return true }
        return unicodeScalars.allSatisfy {
            $0.value >= 0x20 ? $0.value | 1 != 0xFFFF : $0 == "\t" || $0 == "\n" || $0 == "\r"
        }
    }

    /// Whether the string is a valid name of a standard queue, or a batch entry id.
    func isIdentifier(maxLength: Int = 80) -> Bool {
        (1...maxLength).contains(utf8.count)
            && utf8.allSatisfy { byte in
                switch Unicode.Scalar(byte) {
                case "a"..."z", "A"..."Z", "0"..."9", "-", "_": true
                default: false
                }
            }
    }

    static let identifierRule = "must be 1 to 80 letters, digits, hyphens and underscores"

    /// Formats 128 bits as a UUID of version 8. The lowest 62 bits are kept.
    init(uuid high: UInt64, _ low: UInt64) {
        let bits = UInt128(high & ~0xF000 | 0x8000) << 64 | UInt128(low & (.max >> 2) | 1 << 63)
        self.init(unsafeUninitializedCapacity: 36) { text in
            var rest = bits
            for offset in (0..<36).reversed() {
                let digit = UInt8(rest & 15)
                let isHyphen = (8...23).contains(offset) && offset % 5 == 3
                text[offset] = isHyphen ? UInt8(ascii: "-") : digit + (digit < 10 ? 0x30 : 0x57)
                if !isHyphen { rest >>= 4 }
            }
            return 36
        }
    }
}

extension FixedWidthInteger {
    /// The first bytes of a digest.
    init(digest: [UInt8]) { self = digest.prefix(Self.bitWidth / 8).reduce(0) { $0 << 8 | Self($1) } }
}
