/// Indents finished JSON in the layout of `GET /status?pretty`. It parses no value, so every value keeps its bytes.
struct JSONIndenter {
    /// Deeper values stay on one line. Otherwise, nested content could grow to many times its size.
    private static let depthMax = 4

    private var output: [UInt8] = []
    private var depth = 0
    private var isInString = false
    private var isEscaped = false
    /// Whether the last byte has opened an object or an array, which stays on its line if it is empty.
    private var hasJustOpened = false

    static func indent(_ json: [UInt8]) -> [UInt8] {
        var indenter = JSONIndenter()
        for byte in json {
            if indenter.isInString { indenter.appendInString(byte) } else { indenter.append(byte) }
        }
        indenter.output.append(UInt8(ascii: "\n"))
        return indenter.output
    }

    private mutating func appendInString(_ byte: UInt8) {
        output.append(byte)
        isInString = isEscaped || byte != UInt8(ascii: "\"")
        isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
    }

    private mutating func append(_ byte: UInt8) {
        // Embedded content can have white space of its own.
        guard byte > UInt8(ascii: " ") else { return }
        let opens = byte == UInt8(ascii: "{") || byte == UInt8(ascii: "[")
        let closes = byte == UInt8(ascii: "}") || byte == UInt8(ascii: "]")
        let isIndented = (1...Self.depthMax).contains(depth)
        if closes { depth -= 1 }
        let startsLine = closes ? !hasJustOpened : hasJustOpened || output.last == UInt8(ascii: ",")
        if isIndented && startsLine {
            output.append(UInt8(ascii: "\n"))
            output.append(contentsOf: repeatElement(UInt8(ascii: " "), count: 2 * depth))
        }
        if isIndented && byte == UInt8(ascii: ":") {
            output.append(contentsOf: " : ".utf8)
        } else {
            output.append(byte)
        }
        if opens { depth += 1 }
        hasJustOpened = opens
        isInString = byte == UInt8(ascii: "\"")
    }
}
