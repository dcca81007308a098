/// Writes JSON directly into a byte buffer.
extension [UInt8] {
    /// Starts a member of the open object, after a comma unless it is the first.
    package mutating func append(jsonKey name: String) {
        if last != UInt8(ascii: "{") { append(UInt8(ascii: ",")) }
        append(json: name)
        append(UInt8(ascii: ":"))
    }

    /// Appends a quoted string with the escapes of RFC 8259 §7. It also escapes Unicode line separators, at which many
    /// programs would split a message.
    package mutating func append(json text: String) {
        append(UInt8(ascii: "\""))
        text.withBytes { append(escaping: $0) }
        append(UInt8(ascii: "\""))
    }

    /// Appends text that is already compact JSON, with Unicode's line ends escaped as in `append(json:)`.
    package mutating func append(compactJSON text: String) {
        text.withBytes { append(escaping: $0, onlyLineEnds: true) }
    }

    /// Appends UTF-8 as the contents of a JSON string, without the quotes.
    package mutating func append(escaping text: UnsafeBufferPointer<UInt8>, onlyLineEnds: Bool = false) {
        var position = text.endOfPlainJSON(from: 0)
        append(bytes: UnsafeBufferPointer(rebasing: text[..<position]))
        while position < text.count {
            // Escape in chunks, so that the buffer for the worst case stays small.
            let chunk = position..<Swift.min(position + 4096, text.count)
            append(atMost: 6 * chunk.count + 2) { position = $0.write(escaping: chunk, of: text, onlyLineEnds) }
        }
    }
}

extension ByteWriter {
    /// Writes UTF-8 as the contents of a JSON string. The buffer needs six times its length, plus two bytes.
    package mutating func write(escaping text: UnsafeBufferPointer<UInt8>) {
        if text.endOfPlainJSON(from: 0) == text.count { return write(bytes: UnsafeRawBufferPointer(text)) }
        _ = write(escaping: text.indices, of: text, false)
    }

    /// Returns the position at which to continue. It is beyond the chunk if a line end crosses the chunk's end.
    @inline(never)
    fileprivate mutating func write(
        escaping chunk: Range<Int>,
        of text: UnsafeBufferPointer<UInt8>,
        _ onlyLineEnds: Bool
    ) -> Int {
        let source = text.extracting(..<chunk.upperBound)
        let escapes = Self.escapes
        var position = chunk.lowerBound
        // A local copy stays in registers.
        var writer = self
        while position < source.count {
            position = writer.copy(source, from: position) { word in
                // Line ends start with 0xC2 or 0xE2, which differ in one bit.
                let lineEnds = (word | UInt64(repeating: 0x20)).marks(of: 0xE2)
                if onlyLineEnds { return lineEnds }
                return lineEnds | word.marks(below: 0x20) | word.marks(of: 0x22) | word.marks(of: 0x5C)
            }
            // A quote suggests JSON content, whose escapes are too close together for a search to pay.
            let isDense = position < source.count && source[position] == UInt8(ascii: "\"")
            let end = Swift.min(position + (isDense ? 64 : 1), source.count)
            while position < end {
                let byte = source[position]
                if byte | 0x20 == 0xE2, let length = writer.write(lineEndAt: position, of: text) {
                    position += length
                } else {
                    writer.write(packed: escapes[Int(byte)])
                    position &+= 1
                }
            }
        }
        self = writer
        return position
    }

    /// What each byte becomes in a JSON string: up to six bytes, little-endian, and their count in the top byte.
    private static let escapes: [UInt64] = (UInt8.min...UInt8.max).map { byte in
        let sequence: [UInt8] =
            switch byte {
            case UInt8(ascii: "\""), UInt8(ascii: "\\"): [UInt8(ascii: "\\"), byte]
            case 0x0A: Array("\\n".utf8)
            case 0x0D: Array("\\r".utf8)
            case 0x09: Array("\\t".utf8)
            case ..<0x20: Array("\\u00\(byte >> 4)\(String(byte & 0xF, radix: 16))".utf8)
            default: [byte]
            }
        let packed: UInt64 = sequence.reversed().reduce(0) { $0 << 8 | UInt64($1) }
        return packed | UInt64(sequence.count) << 56
    }

    @inline(__always) private mutating func write(packed escape: UInt64) {
        let end = count &+ Int(escape >> 56)
        write(littleEndian: escape)
        count = end
    }

    /// If U+0085, U+2028 or U+2029 starts here, writes its escape sequence and returns its length in the text.
    @inline(__always) private mutating func write(lineEndAt start: Int, of text: UnsafeBufferPointer<UInt8>) -> Int? {
        func byte(_ offset: Int) -> UInt8 { start + offset < text.count ? text[start + offset] : 0 }
        switch (byte(0), byte(1), byte(2)) {
        case (0xC2, 0x85, _): write("\\u0085")
        case (0xE2, 0x80, 0xA8): write("\\u2028")
        case (0xE2, 0x80, 0xA9): write("\\u2029")
        default: return nil
        }
        return byte(0) == 0xC2 ? 2 : 3
    }
}
