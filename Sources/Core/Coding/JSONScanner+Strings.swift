/// Strings (RFC 8259 §7).
extension JSONScanner {
    /// Reads the next value, which must start with a quote, as valid UTF-8. Only a string with escapes is copied.
    package mutating func stringBytes() throws(JSONSyntaxError) -> ArraySlice<UInt8> {
        precondition(next == UInt8(ascii: "\""), "the next value is not a string")
        let first = position + 1
        let hasEscapes = try skipString()
        let text = first..<position - 1
        return hasEscapes ? unescaped(text)[...] : bytes[text]
    }

    mutating func string() throws(JSONSyntaxError) -> String {
        let first = position + 1
        let hasEscapes = try skipString()
        let text = first..<position - 1
        if hasEscapes { return unescaped(text).withUnsafeBufferPointer { String(repairing: $0) } }
        return bytes.withUnsafeBufferPointer { String(repairing: $0.extracting(text)) }
    }

    /// Validates a string, and returns whether it has escape sequences.
    @discardableResult
    @inline(__always) mutating func skipString() throws(JSONSyntaxError) -> Bool {
        let start = position
        position = endOfPlainText(from: start + 1)
        return take(UInt8(ascii: "\"")) ? false : try skipRestOfString(from: start)
    }

    @inline(__always) func endOfPlainText(from start: Int) -> Int {
        bytes.withUnsafeBufferPointer { $0.endOfPlainJSON(from: start) }
    }

    /// Continues a string that has escape sequences or is not ASCII. Invalid UTF-8 is reported after any other error.
    @inline(never) private mutating func skipRestOfString(from start: Int) throws(JSONSyntaxError) -> Bool {
        var hasEscapes = false
        var isUTF8 = true
        while true {
            position = bytes.withUnsafeBufferPointer { [position] in $0.endOfUnescapedJSON(from: position) }
            guard let byte = next else { throw error("unterminated string", at: start) }
            if byte == UInt8(ascii: "\\") {
                _ = try escape()
                hasEscapes = true
            } else if byte == UInt8(ascii: "\"") {
                position += 1
                guard isUTF8 else { throw error("the string is not UTF-8", at: start) }
                return hasEscapes
            } else {
                guard byte >= 0x80 else { throw error("a control character in a string must be escaped") }
                isUTF8 = false
                position += 1
            }
        }
    }

    /// Decodes the text of a validated string. No character is longer than its escape sequence.
    private func unescaped(_ text: Range<Int>) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: text.count) { buffer, count in
            bytes.withUnsafeBufferPointer { bytes in
                let source = bytes.extracting(..<text.upperBound)
                var scanner = self
                var writer = ByteWriter(buffer)
                scanner.position = text.lowerBound
                while true {
                    scanner.position = writer.copy(source, from: scanner.position) { $0.marks(of: 0x5C) }
                    guard scanner.position < source.count else { break }
                    guard let scalar = try? scanner.escape() else { preconditionFailure("the string is not valid") }
                    UTF8.encode(scalar) { writer.write(littleEndian: $0) }
                }
                count = writer.count
            }
        }
    }

    /// Reads a backslash and the rest of its escape sequence.
    @inline(__always) private mutating func escape() throws(JSONSyntaxError) -> Unicode.Scalar {
        let start = position
        position += 1
        guard let letter = next else { throw error("unterminated escape sequence", at: start) }
        position += 1
        switch letter {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return Unicode.Scalar(letter)
        case UInt8(ascii: "b"): return "\u{8}"
        case UInt8(ascii: "f"): return "\u{C}"
        case UInt8(ascii: "n"): return "\n"
        case UInt8(ascii: "r"): return "\r"
        case UInt8(ascii: "t"): return "\t"
        case UInt8(ascii: "u"): return try escapedScalar(from: start)
        default: throw error("invalid escape sequence", at: start)
        }
    }

    private mutating func escapedScalar(from start: Int) throws(JSONSyntaxError) -> Unicode.Scalar {
        let first = try codeUnit()
        let endOfFirst = position
        var value = UInt32(first)
        if UTF16.isLeadSurrogate(first), take(source: "\\u") {
            let second = try codeUnit()
            if UTF16.isTrailSurrogate(second) { value = 0x10000 + (value - 0xD800) << 10 + (UInt32(second) - 0xDC00) }
        }
        if let scalar = Unicode.Scalar(value) { return scalar }
        guard repairsSurrogates else { throw error("half of a surrogate pair", at: start) }
        position = endOfFirst
        return "\u{FFFD}"
    }

    private static func hexadecimalDigit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): byte - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): byte - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): byte - UInt8(ascii: "A") + 10
        default: nil
        }
    }

    private mutating func codeUnit() throws(JSONSyntaxError) -> UInt16 {
        var value: UInt16 = 0
        for _ in 0..<4 {
            guard let byte = next, let digit = Self.hexadecimalDigit(byte) else {
                throw error("four hexadecimal digits were expected")
            }
            value = value << 4 | UInt16(digit)
            position += 1
        }
        return value
    }
}
