import TandemCoding

/// Splits bytes into lines of UTF-8 text. Does no I/O.
///
/// Strips a byte order mark at the start of any line, because concatenated files have them in the middle, and a
/// carriage return at its end.
struct TextLines {
    struct Line: Equatable {
        /// The line's number, from 1.
        var number: Int
        /// Nil if the line is not UTF-8.
        var text: String?
        /// The position of a message in the JSON array that starts on this line, from 1.
        var element: Int?

        var location: String { element.map { "message \($0) of the array at line \(number)" } ?? "line \(number)" }

        /// Describes the input up to and including this position.
        var range: String { element == nil ? "lines 1 to \(number)" : "everything through \(location)" }
    }

    /// The incomplete last line.
    private var open: [UInt8] = []
    private var count = 0
    /// Whether the input starts with a byte order mark of UTF-16. Its other lines may be valid UTF-8 all the same.
    private(set) var isUTF16 = false

    /// The size of the incomplete last line.
    var openBytes: Int { open.count }

    /// Consumes the next bytes, and returns the lines that they complete.
    mutating func take(_ bytes: [UInt8]) -> [Line] {
        guard let last = bytes.lastIndex(of: UInt8(ascii: "\n")) else {
            open += bytes
            return []
        }
        open += bytes[...last]
        defer { open = Array(bytes[(last + 1)...]) }
        return LineSequence(open).map { line($0) }
    }

    /// Returns what follows the last line feed.
    mutating func end() -> [Line] {
        defer { open = [] }
        // Treat carriage returns as line ends only if the input has no line feed at all.
        if count > 0, !open.isEmpty { open.append(UInt8(ascii: "\n")) }
        return LineSequence(open).map { line($0) }
    }

    private mutating func line(_ bytes: ArraySlice<UInt8>) -> Line {
        if count == 0 { isUTF16 = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) }
        count += 1
        return Line(number: count, text: String(validating: bytes, as: UTF8.self))
    }
}
