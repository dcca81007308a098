package import Messaging

/// Writes JSON directly into a byte buffer.
extension [UInt8] {
    @inlinable package mutating func append(_ text: String) { append(contentsOf: text.utf8) }

    package mutating func append(decimal number: UInt64) { append(contentsOf: String(number).utf8) }

    /// Members in the order of the documentation: id, sender, recipient, content, timestamp, hlc, expires.
    package mutating func append(json message: Message) {
        append("{\"id\":")
        append(decimal: message.id)
        append(",\"sender\":")
        append(json: message.sender)
        append(",\"recipient\":")
        append(json: message.recipient)
        append(",\"content\":")
        append(json: message.content)
        append(",\"timestamp\":\"")
        append(contentsOf: message.timestamp.description.utf8)
        append("\",\"hlc\":\"")
        append(contentsOf: message.hlc.description.utf8)
        if let moment = message.expires {
            append("\",\"expires\":\"")
            append(contentsOf: moment.description.utf8)
        }
        append("\"}")
    }

    package mutating func append(json draft: Draft) {
        append("{\"sender\":")
        append(json: draft.sender)
        append(",\"recipient\":")
        append(json: draft.recipient)
        append(",\"content\":")
        append(json: draft.content)
        if let expires = draft.expires {
            append(",\"expires\":")
            append(json: expires.description)
        }
        append("}")
    }

    /// A string in quotes; escapes what RFC 8259 §7 wants escaped, and the line ends of Unicode: many programs end a
    /// line there, and would cut a message in two.
    package mutating func append(json text: String) {
        append(UInt8(ascii: "\""))
        let start = count
        append(contentsOf: text.utf8)
        // The copy is looked through, because an array is read faster than a string.
        var position = start
        while position < count, !Self.isEscaped(self[position]) { position += 1 }
        if position < count {
            let rest = Array(self[position...])
            removeSubrange(position...)
            append(escaping: rest)
        }
        append(UInt8(ascii: "\""))
    }

    /// Whether a character that may be escaped begins here.
    private static func isEscaped(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") || byte == 0xC2 || byte == 0xE2
    }

    private mutating func append(escaping text: [UInt8]) {
        var position = 0
        while position < text.count {
            let byte = text[position]
            let mayEndLine = byte == 0xC2 || byte == 0xE2
            if mayEndLine, let end = Self.lineEnds.first(where: { text[position...].starts(with: $0.bytes) }) {
                append(end.escaped)
                position += end.bytes.count
            } else {
                append(escaped: byte)
                position += 1
            }
        }
    }

    /// U+0085, U+2028 and U+2029.
    private static let lineEnds: [(bytes: [UInt8], escaped: String)] = [
        ([0xC2, 0x85], "\\u0085"), ([0xE2, 0x80, 0xA8], "\\u2028"), ([0xE2, 0x80, 0xA9], "\\u2029"),
    ]

    private mutating func append(escaped byte: UInt8) {
        switch byte {
        case UInt8(ascii: "\""): append("\\\"")
        case UInt8(ascii: "\\"): append("\\\\")
        case 0x0A: append("\\n")
        case 0x0D: append("\\r")
        case 0x09: append("\\t")
        case 0..<0x20:
            append("\\u00")
            append(contentsOf: [Self.hexadecimalDigits[Int(byte >> 4)], Self.hexadecimalDigits[Int(byte & 0xF)]])
        default: append(byte)
        }
    }

    private static let hexadecimalDigits = [UInt8]("0123456789abcdef".utf8)
}
