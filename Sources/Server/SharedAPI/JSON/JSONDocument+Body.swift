import TandemCoding

extension JSONDocument {
    /// Parses a request body. A leading byte order mark is allowed (RFC 8259 §8.1).
    ///
    /// - Parameters:
    ///   - elementsMax: if the body is an array, how many of its elements are read with their members.
    ///   - example: a valid body, for clients that send none.
    /// - Throws: a problem that gives the position of the syntax error, and its likely cause.
    package init(body: [UInt8], membersMax: Int, elementsMax: Int = 0, example: String) throws(Problem) {
        self = try Self.read(body: body, example: example) { text throws(JSONSyntaxError) in
            try JSONScanner.document(text, membersMax: membersMax, elementsMax: elementsMax)
        }
    }

    /// Like `init(body:)`, for a caller that scans the text itself.
    static func read<Parsed>(
        body: [UInt8],
        example: String,
        _ scan: ([UInt8]) throws(JSONSyntaxError) -> Parsed
    ) throws(Problem) -> Parsed {
        guard !body.isEmpty else { throw Problem(.emptyBody, "The body is empty; send an object such as \(example).") }
        // Copy only a body that may have a byte order mark.
        let text = body.first == 0xEF ? Array(body[...].withoutByteOrderMark) : body
        do throws(JSONSyntaxError) {
            return try scan(text)
        } catch {
            let cause = Self.explanation(of: error, in: body[...])
            throw Problem(.malformedJSON, "The body is not JSON: line \(error.line), column \(error.column): \(cause)")
        }
    }

    /// The cause of a syntax error and its remedy, to follow the error's position.
    static func explanation(of error: JSONSyntaxError, in body: ArraySlice<UInt8>) -> String {
        // In another encoding, the syntax error is only a symptom.
        guard String(validating: body, as: UTF8.self) != nil else { return "it \(BodyText.defect(of: body))" }
        guard let remedy = advice(forMalformed: body, error) else { return "\(error.reason)." }
        return "\(error.reason). \(remedy)"
    }

    /// Advice for a body with half of a character, or whose quotes a shell has changed.
    private static func advice(forMalformed body: ArraySlice<UInt8>, _ error: JSONSyntaxError) -> String? {
        if error.reason.contains("surrogate") { return UTF8Text.cutAdvice }
        let text = String(decoding: body.prefix(1024), as: UTF8.self).drop(while: \.isWhitespace)
        let inside: Substring = text.hasPrefix("{") ? text.dropFirst().drop(while: \.isWhitespace) : ""
        let start = text.prefix(40)
        let arrived = "The body begins with \(start)\(start.endIndex < text.endIndex ? "…" : "")"
        let isBare = inside.first?.isLetter == true && !text.contains("\"")
        guard text.hasPrefix("'") || inside.hasPrefix("\\") || isBare else { return nil }
        return """
            \(arrived): the shell has changed the quotes, as the Windows command prompt and PowerShell do. Put the \
            JSON into a file, and send that: --data-binary @FILE.
            """
    }
}
