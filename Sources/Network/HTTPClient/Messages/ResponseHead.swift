import HTTPTypes

/// Parses the head of a response, line by line.
struct ResponseHead {
    /// The maximum total size of all lines.
    static let bytesMax = 64 << 10

    private(set) var status = HTTPResponse.Status(code: 0)
    private(set) var fields = HTTPFields()
    /// Whether the blank line that ends the head has arrived.
    private(set) var isComplete = false
    private var byteCount = 0

    /// Consumes the next line, with or without its line ending. Returns false if the head is too large.
    ///
    /// A status line resets the head, because interim responses (100, 103) and followed redirects have their own.
    /// Trailers and invalid fields are dropped.
    mutating func append(line: some BidirectionalCollection<UInt8>, parsing: Bool) -> Bool {
        byteCount += line.count
        guard byteCount <= Self.bytesMax else { return false }
        let isStatusLine = line.starts(with: "HTTP/".utf8)
        if isStatusLine { isComplete = false }
        if line.first.map(Self.isLineEnding) ?? true { isComplete = true }
        guard parsing, !isComplete else { return true }
        let text = line.prefix { !Self.isLineEnding($0) }
        if isStatusLine {
            let code = text.drop { $0 != UInt8(ascii: " ") }.dropFirst().prefix(3)
            status = HTTPResponse.Status(code: Int(UInt16(String(decoding: code, as: UTF8.self)) ?? 0))
            fields = HTTPFields()
        } else if let field = Self.field(text) {
            fields.append(field)
        }
        return true
    }

    /// The value of `Content-Length`, if there is a usable one.
    var contentLength: Int? { fields[.contentLength].flatMap(Int.init) }

    private static func isLineEnding(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "\r") || byte == UInt8(ascii: "\n") }

    private static func field(_ text: some BidirectionalCollection<UInt8>) -> HTTPField? {
        guard let colon = text.firstIndex(of: UInt8(ascii: ":")),
            let name = HTTPField.Name(String(decoding: text[..<colon], as: UTF8.self))
        else { return nil }
        let isSpace = { (byte: UInt8) in byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
        let value = text[text.index(after: colon)...].drop(while: isSpace)
        let end = value.lastIndex { !isSpace($0) }.map { value.index(after: $0) } ?? value.startIndex
        let bytes = value[..<end]
        // Use the string initializer for ASCII, because HTTPTypes validates bytes much more slowly.
        guard bytes.allSatisfy({ $0 < 0x80 }) else { return HTTPField(name: name, value: bytes) }
        return HTTPField(name: name, value: String(decoding: bytes, as: UTF8.self))
    }
}
