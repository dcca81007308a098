import TandemCoding

/// The JSON scanner of 0.5.0, which decodes every string byte by byte. It defines the accepted texts and the errors.
struct ReferenceScanner {
    let bytes: [UInt8]
    private var position = 0
    private var depth = 0

    /// The maximum nesting depth of arrays and objects.
    static let depthMax = 64

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// Checks that only white space remains.
    mutating func end() throws(JSONSyntaxError) {
        skipWhitespace()
        guard let next else { return }
        guard next == UInt8(ascii: "{") else { throw expected("the end of the text") }
        throw error(
            "the end of the text was expected, but found another object; use an array, or one object per line "
                + "(application/x-ndjson)"
        )
    }

    private var next: UInt8? { position < bytes.count ? bytes[position] : nil }

    /// The bytes that have not been read yet.
    var rest: ArraySlice<UInt8> { bytes[position...] }

    func error(_ reason: String, at offset: Int? = nil) -> JSONSyntaxError {
        JSONSyntaxError(reason: reason, offset: offset ?? position, in: bytes)
    }

    @inline(__always) private mutating func skipWhitespace() {
        while let byte = next, byte.isJSONWhitespace { position += 1 }
    }

    private mutating func take(_ byte: UInt8) -> Bool {
        guard next == byte else { return false }
        position += 1
        return true
    }

    /// Reads the next value. The contents of an array or object are checked, but not decoded.
    mutating func value() throws(JSONSyntaxError) -> JSONDocument.Value {
        skipWhitespace()
        guard let next else { throw expected("a value") }
        let start = position
        switch next {
        case UInt8(ascii: "\""):
            return .string(try string())
        case UInt8(ascii: "{"):
            try object { scanner, _ throws(JSONSyntaxError) in _ = try scanner.value() }
            return .object(bytes[start..<position])
        case UInt8(ascii: "["):
            try array { scanner throws(JSONSyntaxError) in _ = try scanner.value() }
            return .array(bytes[start..<position])
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
            try number()
            return .number(String(decoding: bytes[start..<position], as: UTF8.self))
        case UInt8(ascii: "t"):
            try word("true")
            return .boolean(true)
        case UInt8(ascii: "f"):
            try word("false")
            return .boolean(false)
        case UInt8(ascii: "n"):
            try word("null")
            return .null
        default:
            throw expected("a value")
        }
    }

    /// Reads an object. `member` is called with each name, and must read its value.
    mutating func object(_ member: (inout ReferenceScanner, String) throws(JSONSyntaxError) -> Void)
        throws(JSONSyntaxError)
    {
        try members { scanner throws(JSONSyntaxError) in
            let name = try scanner.memberName()
            try member(&scanner, name)
        }
    }

    /// Reads an object. `member` must read a name, its colon and a value.
    mutating func members(_ member: (inout ReferenceScanner) throws(JSONSyntaxError) -> Void) throws(JSONSyntaxError) {
        try list(from: "{", to: "}", member)
    }

    /// Reads a name and its colon.
    mutating func memberName() throws(JSONSyntaxError) -> String {
        guard next == UInt8(ascii: "\"") else { throw expected("a name in double quotes") }
        let name = try string()
        skipWhitespace()
        guard take(UInt8(ascii: ":")) else { throw expected("':'") }
        return name
    }

    /// Reads an array. `element` must read one value each time it is called.
    mutating func array(_ element: (inout ReferenceScanner) throws(JSONSyntaxError) -> Void) throws(JSONSyntaxError) {
        try list(from: "[", to: "]", element)
    }

    @inline(__always)
    private mutating func list(
        from open: Unicode.Scalar,
        to close: Unicode.Scalar,
        _ item: (inout ReferenceScanner) throws(JSONSyntaxError) -> Void
    ) throws(JSONSyntaxError) {
        skipWhitespace()
        guard depth < Self.depthMax else { throw error("nesting is limited to \(Self.depthMax) levels") }
        guard take(UInt8(ascii: open)) else { throw expected("'\(open)'") }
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

    private mutating func word(_ word: String) throws(JSONSyntaxError) {
        guard rest.starts(with: word.utf8) else { throw expected("a value") }
        position += word.utf8.count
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

    private mutating func digits() throws(JSONSyntaxError) {
        let start = position
        while let byte = next, byte >= UInt8(ascii: "0"), byte <= UInt8(ascii: "9") { position += 1 }
        guard position > start else { throw error("a digit was expected") }
    }
}

// MARK: Strings (RFC 8259 §7)

extension ReferenceScanner {
    private mutating func string() throws(JSONSyntaxError) -> String {
        let start = position
        position += 1
        var unescaped: [UInt8] = []
        while let byte = next {
            if byte < 0x20 { throw error("a control character in a string must be escaped") }
            position += 1
            switch byte {
            case UInt8(ascii: "\""): return try text(unescaped[...], at: start)
            case UInt8(ascii: "\\"): try escape(into: &unescaped)
            default: unescaped.append(byte)
            }
        }
        throw error("unterminated string", at: start)
    }

    private func text(_ utf8: ArraySlice<UInt8>, at start: Int) throws(JSONSyntaxError) -> String {
        guard let text = String(validating: utf8, as: UTF8.self) else {
            throw error("the string is not UTF-8", at: start)
        }
        return text
    }

    /// Reads what follows a backslash.
    private mutating func escape(into text: inout [UInt8]) throws(JSONSyntaxError) {
        let start = position - 1
        guard let letter = next else { throw error("unterminated escape sequence", at: start) }
        position += 1
        switch letter {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): text.append(letter)
        case UInt8(ascii: "b"): text.append(0x08)
        case UInt8(ascii: "f"): text.append(0x0C)
        case UInt8(ascii: "n"): text.append(0x0A)
        case UInt8(ascii: "r"): text.append(0x0D)
        case UInt8(ascii: "t"): text.append(0x09)
        case UInt8(ascii: "u"): text.append(contentsOf: try escapedScalar(from: start).utf8)
        default: throw error("invalid escape sequence", at: start)
        }
    }

    private mutating func escapedScalar(from start: Int) throws(JSONSyntaxError) -> Unicode.Scalar {
        let first = try codeUnit()
        var value = UInt32(first)
        if UTF16.isLeadSurrogate(first) {
            guard take(UInt8(ascii: "\\")), take(UInt8(ascii: "u")) else {
                throw error("half of a surrogate pair", at: start)
            }
            let second = try codeUnit()
            guard UTF16.isTrailSurrogate(second) else { throw error("half of a surrogate pair", at: start) }
            value = 0x10000 + (UInt32(first) - 0xD800) << 10 + (UInt32(second) - 0xDC00)
        }
        guard let scalar = Unicode.Scalar(value) else { throw error("half of a surrogate pair", at: start) }
        return scalar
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

// MARK: Compaction

extension ReferenceScanner {
    /// Removes the white space between the tokens of valid JSON.
    static func compact(_ source: [UInt8]) -> (text: [UInt8], depth: Int) {
        var text: [UInt8] = []
        var depth = 0
        var deepest = 0
        var isInString = false
        var isEscaped = false
        for byte in source where isInString || !byte.isJSONWhitespace {
            text.append(byte)
            switch byte {
            case _ where isEscaped: isEscaped = false
            case UInt8(ascii: "\\"): isEscaped = true
            case UInt8(ascii: "\""): isInString.toggle()
            case _ where isInString: break
            case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
            case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
            default: break
            }
            deepest = max(deepest, depth)
        }
        return (text, deepest)
    }
}

// MARK: Common mistakes

extension ReferenceScanner {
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
