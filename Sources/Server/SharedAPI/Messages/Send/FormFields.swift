import TandemBroker
import TandemCoding
import TandemHTTPServer

/// Parses an HTML form into an object of strings, so that it is validated like a JSON message.
enum FormFields {
    /// Parses at most `limit` fields of `application/x-www-form-urlencoded`.
    static func urlEncoded(_ body: [UInt8], limit: Int) throws(Problem) -> JSONDocument {
        let text = Array(try BodyText.string(body[...].withoutByteOrderMark).utf8)
        // JSON arrives here only if it is compressed, and then needs its own type.
        let isForm = text.contains(UInt8(ascii: "=")) && !BodyFormat.isMeantAsJSON(text)
        guard isForm else { throw BodyFormat.unsupported(MediaType.form) }
        var members: [JSONDocument.Member] = []
        for pair in text.split(separator: UInt8(ascii: "&"), maxSplits: limit).prefix(limit) {
            guard let (name, value) = PercentDecoding.field(pair) else {
                throw Problem(
                    .invalidBody,
                    "A form field has an invalid percent escape or %00, or is not UTF-8. With curl, use "
                        + "--data-urlencode; in HTML, set accept-charset=\"utf-8\". \(UTF8Text.cutAdvice)"
                )
            }
            members.append(try member(name, value))
        }
        return .object(members)
    }

    /// Parses at most `limit` fields of `multipart/form-data` (RFC 7578).
    static func multipart(_ body: [UInt8], boundary: String?, limit: Int) throws(Problem) -> JSONDocument {
        guard let boundary, !boundary.isEmpty else { throw malformed("its Content-Type has no boundary") }
        let delimiter = Array("\r\n--\(boundary)".utf8)
        var rest = ([0x0D, 0x0A] + body)[...]
        guard cut(&rest, at: delimiter) != nil else { throw malformed("the boundary does not occur in it") }
        var members: [JSONDocument.Member] = []
        while !rest.starts(with: "--".utf8), members.count < limit {
            guard var part = cut(&rest, at: delimiter) else { throw malformed("the closing boundary is missing") }
            guard let head = cut(&part, at: Array("\r\n\r\n".utf8)), let name = try name(inHead: head) else {
                throw malformed("a part has no Content-Disposition with a name")
            }
            members.append(try member(name, BodyText.string(part)))
        }
        return .object(members)
    }

    /// Builds a member from a form field. Browsers also submit inputs that were left empty.
    private static func member(_ name: String, _ value: String) throws(Problem) -> JSONDocument.Member {
        guard !name.hasTooManyMarks else { throw .invalidField(name, "has a name with \(CombiningMarks.excess)") }
        let isUnset = value.isEmpty && MessageFields.optionalTextNames.contains(name)
        return JSONDocument.Member(name: name, value: isUnset ? .null : .init(text: value))
    }

    private static func name(inHead head: ArraySlice<UInt8>) throws(Problem) -> String? {
        guard !head.hasTooManyMarks else { throw malformed("the header of a part has \(CombiningMarks.excess)") }
        let lines = LineSequence(Array(head.prefix(4096))).map { String(decoding: $0, as: UTF8.self) }
        let type = lines.first { $0.lowercased().hasPrefix("content-type:") }
        try type.flatMap { MediaType($0.dropFirst("content-type:".count)) }?.refuseWideCharset()
        let disposition = lines.first { $0.lowercased().hasPrefix("content-disposition:") }
        return disposition?.split(separator: ";").compactMap { MediaType.parameter($0) }.first { $0.name == "name" }?
            .value
    }

    /// Removes everything through the first `delimiter`, and returns what came before it.
    private static func cut(_ bytes: inout ArraySlice<UInt8>, at delimiter: [UInt8]) -> ArraySlice<UInt8>? {
        let text = bytes
        guard let start = text.indices.first(where: { text[$0] == delimiter[0] && text[$0...].starts(with: delimiter) })
        else { return nil }
        bytes = text[(start + delimiter.count)...]
        return text[..<start]
    }

    private static func malformed(_ reason: String) -> Problem {
        Problem(.invalidBody, "The multipart form is invalid: \(reason). Let the HTTP client set Content-Type itself.")
    }
}
