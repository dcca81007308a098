import HTTPTypes
package import TandemBroker
import TandemCoding
import TandemHTTPServer

/// How to interpret the body of `POST /messages`. With both names in the URL, it never depends on the body.
package enum BodyFormat {
    case json
    /// JSON with the default type of `curl -d` or `fetch`. Any web page can send it.
    case undeclaredJSON
    case jsonLines
    case form
    case multipart(boundary: String?)
    /// The body is the content, and the envelope has the other fields.
    indirect case content(envelope: Draft, isPlainText: Bool)
    /// Each line is the content of one message.
    indirect case contentLines(envelope: Draft)

    /// The query parameters that describe a raw body.
    package static let parameters =
        ["sender", "recipient"] + Draft.Parameter.allCases.map(\.rawValue) + [KeptHeaders.parameter]
    package static let advice =
        "To send the whole body as the content, add both names to the URL, and keep its other parameters: "
        + "'/messages?sender=alice&recipient=bob'. Move any ifLast or copies from the body into the URL too."
    private static let quotingAdvice =
        "The URL has only one name. If you typed both, put quotes around the URL, because a shell ends it at the &."
    private static let types = [MediaType.json, MediaType.lines, MediaType.text, MediaType.form, MediaType.multipart]

    init(_ request: Request, _ query: Query) throws(Problem) {
        if request.query.isEmpty, request.hasHeader(.contentType, equalTo: MediaType.json) {
            self = .json
            return
        }
        let (sender, recipient) = (try query.one("sender"), try query.one("recipient"))
        let header = request.header(.contentType)
        let type = header == MediaType.json ? nil : header.flatMap { MediaType($0) }
        try type?.refuseWideCharset()
        let name = type?.canonicalName ?? header
        if let sender, let recipient {
            var envelope = Draft(sender: sender, recipient: recipient, content: "")
            for parameter in Draft.Parameter.allCases {
                let name = parameter.rawValue
                let values = try parameter.isRepeatable ? query.all(name) : query.one(name).map { [$0] } ?? []
                do { try envelope.set(parameter, to: values) } catch { throw Problem(error) }
            }
            for header in query.all(KeptHeaders.parameter) {
                try KeptHeaders.add(header, of: request, to: &envelope.attributes)
            }
            self =
                name == MediaType.lines
                ? .contentLines(envelope: envelope) : .content(envelope: envelope, isPlainText: name == MediaType.text)
            return
        }
        let hasName = sender != nil || recipient != nil
        let advice = hasName ? "\(Self.quotingAdvice) \(Self.advice)" : Self.advice
        switch name {
        case MediaType.json: self = .json
        case MediaType.lines: self = .jsonLines
        case _ where !hasName && MediaType.isClientDefault(name) && Self.isMeantAsJSON(request.body):
            self = .undeclaredJSON
        case MediaType.form: self = .form
        case MediaType.multipart: self = .multipart(boundary: type?.parameters["boundary"])
        case _ where name == MediaType.text || hasName:
            let field = sender == nil ? "sender" : "recipient"
            throw Problem(.invalidField, "The \(field) is missing. \(advice)", .init(field: field))
        default: throw Self.unsupported(header)
        }
        if isDeclaredJSON { try type?.requireUTF8() }
        if let parameter = request.query.first(where: { Self.parameters.contains($0.name) })?.name {
            let detail = "Move \(parameter) from the URL into each message. \(advice)"
            throw Problem(.conflictingParameters, detail, .init(parameter: parameter))
        }
    }

    /// Whether `Content-Type` says that the body has complete messages in JSON.
    var isDeclaredJSON: Bool {
        switch self {
        case .json, .jsonLines: true
        case .undeclaredJSON, .form, .multipart, .content, .contentLines: false
        }
    }

    /// Whether the body is blank or an empty array, or an object comes first: possibly in an array, in a Markdown code
    /// fence, or in the quotes that the Windows command prompt leaves.
    static func isMeantAsJSON(_ body: [UInt8]) -> Bool {
        var text = body[...].withoutByteOrderMark.drop(while: \.isJSONWhitespace)
        if text.isEmpty || text.lazy.filter({ !$0.isJSONWhitespace }).elementsEqual("[]".utf8) { return true }
        if text.starts(with: "```".utf8) { text = text.drop { "`jsonJSON".utf8.contains($0) } }
        return text.first { !$0.isJSONWhitespace && !"['".utf8.contains($0) } == UInt8(ascii: "{")
    }

    static func unsupported(_ type: String?) -> Problem {
        let cause = type.map { "The body can't be read as a message of type \($0)." }
        return Problem(
            .unsupportedMediaType,
            "\(cause ?? "The request has no Content-Type.") For a JSON message, set the type (with curl: "
                + "-H \"Content-Type: application/json\"). Encode binary data as base64. \(advice)",
            headers: [.accept: types.joined(separator: ", ")]
        )
    }
}
