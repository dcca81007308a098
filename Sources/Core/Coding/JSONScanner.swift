/// A strict RFC 8259 parser that reports the position of each error.
///
/// Foundation's decoder is not used for client requests: it accepts trailing commas and UTF-16, silently drops
/// duplicate names, and does not report error positions.
package struct JSONScanner {
    package let bytes: [UInt8]
    /// Whether half of a surrogate pair becomes U+FFFD, instead of an error.
    package var repairsSurrogates = false
    var position = 0
    private var depth = 0
    /// The greatest depth since `compactValue` started.
    private var deepest = 0
    /// Set only within `compactValue`, which owns the buffer.
    private var compacted: RunCollector?
    /// The end of the last white space, where the source that is not yet in `compacted` starts.
    private var uncopied = 0

    /// The maximum nesting depth of arrays and objects.
    static let depthMax = 64

    package init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// Parses the whole text as one value. An object's members are returned in source order, including duplicate names.
    /// Members beyond `membersMax` are validated but not returned.
    ///
    /// - Parameter elementsMax: if the text is an array, the number of elements to decode.
    package static func document(
        _ bytes: [UInt8],
        membersMax: Int,
        elementsMax: Int = 0
    ) throws(JSONSyntaxError) -> JSONDocument {
        var scanner = JSONScanner(bytes)
        scanner.skipWhitespace()
        guard elementsMax > 0, scanner.next == UInt8(ascii: "[") else {
            let document = try scanner.element(membersMax: membersMax)
            try scanner.end()
            return document
        }
        var elements: [JSONDocument] = []
        var count = 0
        try scanner.array { scanner throws(JSONSyntaxError) in
            let element = try scanner.element(membersMax: count < elementsMax ? membersMax : 0)
            if count < elementsMax { elements.append(element) }
            count += 1
        }
        try scanner.end()
        return .array(elements, count: count)
    }

    /// Checks that only white space remains.
    package mutating func end() throws(JSONSyntaxError) {
        skipWhitespace()
        guard let next else { return }
        guard next == UInt8(ascii: "{") else { throw expected("the end of the text") }
        throw error(
            "the end of the text was expected, but found another object; use an array, or one object per line "
                + "(application/x-ndjson)"
        )
    }

    private mutating func element(membersMax: Int) throws(JSONSyntaxError) -> JSONDocument {
        guard next == UInt8(ascii: "{") else { return .other(try value()) }
        var members: [JSONDocument.Member] = []
        members.reserveCapacity(min(membersMax, 4))
        try object { scanner, name throws(JSONSyntaxError) in
            let value = try scanner.value()
            if members.count < membersMax { members.append(JSONDocument.Member(name: name, value: value)) }
        }
        return .object(members)
    }

    var next: UInt8? { position < bytes.count ? bytes[position] : nil }

    /// Whether the next value starts with this character.
    package mutating func isAt(_ start: Unicode.Scalar) -> Bool {
        skipWhitespace()
        return next == UInt8(ascii: start)
    }

    /// The bytes that have not been read yet.
    package var rest: ArraySlice<UInt8> { bytes[position...] }

    /// Skips the next value if it is null, and returns whether it was.
    package mutating func skipNull() throws(JSONSyntaxError) -> Bool {
        skipWhitespace()
        return next == UInt8(ascii: "n") ? try value() == .null : false
    }

    package func error(_ reason: String, at offset: Int? = nil) -> JSONSyntaxError {
        JSONSyntaxError(reason: reason, offset: offset ?? position, in: bytes)
    }

    @inline(__always) private mutating func skipWhitespace() {
        if let byte = next, byte.isJSONWhitespace { skipRunOfWhitespace() }
    }

    @inline(never) private mutating func skipRunOfWhitespace() {
        copyToCompacted()
        skip { $0.isJSONWhitespace }
        uncopied = position
    }

    @inline(__always) private mutating func skip(while isSkipped: (UInt8) -> Bool) {
        var end = position
        while end < bytes.count, isSkipped(bytes[end]) { end += 1 }
        position = end
    }

    @inline(__always) private mutating func copyToCompacted() {
        bytes.withUnsafeBufferPointer { compacted?.append(uncopied..<position, of: $0) }
    }

    mutating func take(_ byte: UInt8) -> Bool {
        guard next == byte else { return false }
        position += 1
        return true
    }

    /// Skips `source` if the text continues with exactly these bytes.
    @inline(__always) package mutating func take(source: StaticString) -> Bool {
        let wanted = UnsafeBufferPointer(start: source.utf8Start, count: source.utf8CodeUnitCount)
        let start = position
        guard wanted.count <= bytes.count - start else { return false }
        let isNext = bytes.withUnsafeBufferPointer {
            wanted.hasSameBytes(
                as: UnsafeBufferPointer(start: $0.baseAddress?.advanced(by: start), count: wanted.count)
            )
        }
        if isNext { position += wanted.count }
        return isNext
    }

    /// Reads the next value. The contents of an array or object are checked, but not decoded.
    package mutating func value() throws(JSONSyntaxError) -> JSONDocument.Value {
        skipWhitespace()
        if next == UInt8(ascii: "\"") { return JSONDocument.Value(text: try string()) }
        let start = position
        try skipValue()
        switch bytes[start] {
        case UInt8(ascii: "{"): return .object(bytes[start..<position])
        case UInt8(ascii: "["): return .array(bytes[start..<position])
        case UInt8(ascii: "t"): return .boolean(true)
        case UInt8(ascii: "f"): return .boolean(false)
        case UInt8(ascii: "n"): return .null
        default: return .number(String(decoding: bytes[start..<position], as: UTF8.self))
        }
    }

    /// Reads the next value, and returns its nesting depth and its source without the white space between tokens.
    /// Numbers and escapes stay as they were written. Only a value with such white space is copied.
    package mutating func compactValue() throws(JSONSyntaxError) -> (text: ArraySlice<UInt8>, depth: Int) {
        skipWhitespace()
        let start = position
        deepest = depth
        uncopied = start
        let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: min(bytes.count - start, 4096))
        compacted = RunCollector(buffer: buffer)
        defer {
            compacted = nil
            buffer.deallocate()
        }
        try skipValue()
        if uncopied == start { return (bytes[start..<position], deepest - depth) }
        copyToCompacted()
        return (compacted?.joined()[...] ?? [], deepest - depth)
    }

    /// Validates the next value without decoding it.
    private mutating func skipValue() throws(JSONSyntaxError) {
        skipWhitespace()
        guard let next else { throw expected("a value") }
        switch next {
        case UInt8(ascii: "\""): try skipString()
        case UInt8(ascii: "{"):
            try list(from: "{", to: "}") { scanner throws(JSONSyntaxError) in
                try scanner.requireName()
                try scanner.skipString()
                try scanner.colon()
                try scanner.skipValue()
            }
        case UInt8(ascii: "["):
            try list(from: "[", to: "]") { scanner throws(JSONSyntaxError) in try scanner.skipValue() }
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): try number()
        default:
            guard take(source: "true") || take(source: "false") || take(source: "null") else {
                throw expected("a value")
            }
        }
    }

    /// Reads an object. `member` is called with each name, and must read its value.
    package mutating func object(_ member: (inout JSONScanner, String) throws(JSONSyntaxError) -> Void)
        throws(JSONSyntaxError)
    {
        try members { scanner throws(JSONSyntaxError) in
            let name = try scanner.memberName()
            try member(&scanner, name)
        }
    }

    /// Reads an object. `member` must read a name, its colon and a value.
    package mutating func members(_ member: (inout JSONScanner) throws(JSONSyntaxError) -> Void) throws(JSONSyntaxError)
    {
        try list(from: "{", to: "}", member)
    }

    /// Reads a name that is safe to compare and to hash, and its colon.
    package mutating func memberName() throws(JSONSyntaxError) -> String {
        let start = position
        let name = try freeMemberName()
        guard !name.hasTooManyMarks else { throw error("a name has \(CombiningMarks.excess)", at: start) }
        return name
    }

    /// Like `memberName()`, but the name may exceed the limit of `CombiningMarks`.
    package mutating func freeMemberName() throws(JSONSyntaxError) -> String {
        try requireName()
        let name = try string()
        try colon()
        return name
    }

    /// It is `mutating` only because the compiler would otherwise copy the scanner for each name.
    @inline(__always) private mutating func requireName() throws(JSONSyntaxError) {
        guard next == UInt8(ascii: "\"") else { throw expected("a name in double quotes") }
    }

    @inline(__always) private mutating func colon() throws(JSONSyntaxError) {
        skipWhitespace()
        guard take(UInt8(ascii: ":")) else { throw expected("':'") }
    }

    /// If the next value is an ASCII string without escapes, consumes it and returns the range of its text in `bytes`.
    package mutating func plainString() -> Range<Int>? {
        guard isAt("\"") else { return nil }
        let start = position + 1
        let end = endOfPlainText(from: start)
        guard end < bytes.count, bytes[end] == UInt8(ascii: "\"") else { return nil }
        position = end + 1
        return start..<end
    }

    /// Reads an array. `element` must read one value each time it is called.
    package mutating func array(_ element: (inout JSONScanner) throws(JSONSyntaxError) -> Void) throws(JSONSyntaxError)
    {
        try list(from: "[", to: "]", element)
    }

    @inline(__always)
    private mutating func list(
        from open: Unicode.Scalar,
        to close: Unicode.Scalar,
        _ item: (inout JSONScanner) throws(JSONSyntaxError) -> Void
    ) throws(JSONSyntaxError) {
        skipWhitespace()
        guard depth < Self.depthMax else { throw error("nesting is limited to \(Self.depthMax) levels") }
        guard take(UInt8(ascii: open)) else { throw expected("'\(open)'") }
        deepest = max(deepest, depth + 1)
        skipWhitespace()
        if take(UInt8(ascii: close)) { return }
        depth += 1
        repeat {
            skipWhitespace()
            try item(&self)
            skipWhitespace()
        } while take(UInt8(ascii: ","))
        depth -= 1
        guard take(UInt8(ascii: close)) else { throw expected("',' or '\(close)'") }
    }

    /// RFC 8259 §6.
    private mutating func number() throws(JSONSyntaxError) {
        _ = take(UInt8(ascii: "-"))
        if !take(UInt8(ascii: "0")) { try digits() }
        if take(UInt8(ascii: ".")) { try digits() }
        if take(UInt8(ascii: "e")) || take(UInt8(ascii: "E")) {
            if !take(UInt8(ascii: "+")) { _ = take(UInt8(ascii: "-")) }
            try digits()
        }
    }

    @inline(__always) private mutating func digits() throws(JSONSyntaxError) {
        let start = position
        skip { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
        guard position > start else { throw error("a digit was expected") }
    }
}

// MARK: Common mistakes

extension JSONScanner {
    private static let mistakes: [(starts: [String], name: String)] = [
        (["//", "/*", "#"], "a comment, which JSON does not allow"),
        (["```"], "a Markdown code fence; remove it"),
        (["'"], "a single quote; use double quotes"),
        (["\u{201C}", "\u{201D}", "\u{201E}", "\u{2018}"], "a typographic quote; use straight double quotes"),
        (["\u{A0}", "\u{200B}", "\u{FEFF}", "\u{1A}", "\0"], "an invisible character; remove it"),
        (["None", "True", "False"], "a Python literal; write null, true or false"),
    ]

    private func expected(_ what: String) -> JSONSyntaxError {
        error("\(what) was expected" + (mistake.map { ", but found \($0)" } ?? ""))
    }

    private var mistake: String? {
        guard let next else { return "the end of the text" }
        let isAfterComma = bytes[..<position].last { !$0.isJSONWhitespace } == UInt8(ascii: ",")
        if isAfterComma && "]}".utf8.contains(next) || next == UInt8(ascii: ",") && rest.dropFirst().isBlank {
            return "a trailing comma; remove it"
        }
        return Self.mistakes.first { $0.starts.contains { rest.starts(with: $0.utf8) } }?.name
    }
}
