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
            append(atMost: 6 * chunk.count) { position = $0.write(escaping: chunk, of: text, onlyLineEnds) }
        }
    }
}

extension ByteWriter {
    /// Writes UTF-8 as the contents of a JSON string. Escaping can make it up to six times as long.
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
        var position = chunk.lowerBound
        while true {
            position = copy(source, from: position) { word in
                onlyLineEnds ? word.lineEndMarks : word.escapeMarksExceptQuotes | word.quoteMarks
            }
            guard position < source.count else { return position }
            let isQuote = source[position] == UInt8(ascii: "\"")
            position += write(markedAt: position, of: text)
            if isQuote { position = write(denseQuotesOf: source, from: position) }
        }
    }

    /// Writes eight bytes at a time while they have quotes and no other marks, and returns the position after them. In
    /// JSON content, quotes are so close together that a search for each costs more than a step for each byte.
    @inline(__always)
    private mutating func write(denseQuotesOf source: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
        let output = buffer
        var end = count
        var position = start
        while position &+ 8 <= source.count, end &+ 16 <= output.count {
            let word = UnsafeRawBufferPointer(source).loadUnaligned(fromByteOffset: position, as: UInt64.self)
            guard word.quoteMarks != 0, word.escapeMarksExceptQuotes == 0 else { break }
            for offset in 0..<8 {
                let byte = source[position &+ offset]
                // Any byte but a quote overwrites its backslash.
                output[end] = UInt8(ascii: "\\")
                end &+= byte == UInt8(ascii: "\"") ? 1 : 0
                output[end] = byte
                end &+= 1
            }
            position &+= 8
        }
        count = end
        return position
    }

    /// Writes a byte or the escape sequence of its character, and returns the number of bytes that it consumed.
    @inline(__always) private mutating func write(markedAt start: Int, of text: UnsafeBufferPointer<UInt8>) -> Int {
        func byte(_ offset: Int) -> UInt8 { start + offset < text.count ? text[start + offset] : 0 }
        switch text[start] {
        case UInt8(ascii: "\""): write("\\\"")
        case UInt8(ascii: "\\"): write("\\\\")
        case 0x0A: write("\\n")
        case 0x0D: write("\\r")
        case 0x09: write("\\t")
        case ..<0x20:
            write("\\u00")
            write(UInt64(text[start]), digits: 2, radix: 16)
        case 0xC2 where byte(1) == 0x85:
            write("\\u0085")
            return 2
        case 0xE2 where byte(1) == 0x80 && (byte(2) == 0xA8 || byte(2) == 0xA9):
            write(byte(2) == 0xA8 ? "\\u2028" : "\\u2029")
            return 3
        default: write(littleEndian: text[start])
        }
        return 1
    }
}

/// Marks the bytes that may need an escape sequence.
extension UInt64 {
    /// Line ends start with 0xC2 or 0xE2, which differ in one bit.
    @inline(__always) fileprivate var lineEndMarks: UInt64 { (self | UInt64(repeating: 0x20)).marks(of: 0xE2) }
    @inline(__always) fileprivate var quoteMarks: UInt64 { marks(of: UInt8(ascii: "\"")) }
    @inline(__always) fileprivate var escapeMarksExceptQuotes: UInt64 {
        lineEndMarks | marks(below: 0x20) | marks(of: UInt8(ascii: "\\"))
    }
}
