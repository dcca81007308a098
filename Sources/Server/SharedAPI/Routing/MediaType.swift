import HTTPTypes
package import TandemHTTPServer

/// `type/subtype; name=value` as in `Content-Type` and `Accept` (RFC 9110 §8.3.1), names in lower case.
package struct MediaType: Equatable {
    var type: String
    var subtype: String
    var parameters: [String: String]

    /// Nil if the text does not have that form.
    package init?(_ text: some StringProtocol) {
        let parts = text.split(separator: ";", omittingEmptySubsequences: false)
        let name = (parts.first ?? "").trimmed.lowercased()
        let halves = name.split(separator: "/", omittingEmptySubsequences: false)
        guard halves.count == 2, halves.allSatisfy({ !$0.isEmpty }), !name.contains(" ") else { return nil }
        type = String(halves[0])
        subtype = String(halves[1])
        parameters = [:]
        for part in parts.dropFirst() where !part.trimmed.isEmpty {
            guard let (name, value) = Self.parameter(part) else { return nil }
            parameters[name] = name == "boundary" ? value : value.lowercased()
        }
    }

    /// Parses `name=value` or `name="value"`. The name is returned in lower case.
    static func parameter(_ text: some StringProtocol) -> (name: String, value: String)? {
        let pair = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        guard pair.count == 2 else { return nil }
        var value = pair[1].trimmed
        if value.count >= 2, value.hasPrefix("\""), value.hasSuffix("\"") { value = value.dropFirst().dropLast() }
        return (pair[0].trimmed.lowercased(), String(value))
    }

    package var name: String { "\(type)/\(subtype)" }
}

extension MediaType {
    package static let json = "application/json"
    static let mergePatch = "application/merge-patch+json"
    package static let events = "text/event-stream"
    /// For clients that would otherwise assume Latin-1.
    static let eventsInUTF8 = "text/event-stream; charset=utf-8"
    static let lines = "application/x-ndjson"
    package static let text = "text/plain"
    package static let form = "application/x-www-form-urlencoded"
    static let multipart = "multipart/form-data"

    /// The name, with the aliases of NDJSON resolved.
    var canonicalName: String {
        type == "application" && ["jsonl", "jsonlines", "ndjson", "x-jsonlines"].contains(subtype) ? Self.lines : name
    }

    /// Whether clients such as `curl -d` and `fetch` send this type if the user sets none.
    static func isClientDefault(_ name: String?) -> Bool { name == nil || name == form || name == text }

    /// - Throws: 415 unless the body is uncompressed JSON in UTF-8.
    package static func requireJSON(_ request: Request) throws(Problem) {
        if let coding = request.contentCoding {
            throw Problem(
                .unsupportedMediaType,
                "This endpoint does not support the Content-Encoding \(coding); send the body uncompressed.",
                headers: [.acceptEncoding: "identity"]
            )
        }
        let header = request.header(.contentType)
        if header == json { return }
        let names = request.method == .patch ? [json, mergePatch] : [json]
        guard let type = header.flatMap({ MediaType($0) }), names.contains(type.name) else {
            let cause = header.map { "The Content-Type is \($0)" } ?? "The request has no Content-Type"
            throw Problem(
                .unsupportedMediaType,
                "\(cause); it must be \(json). With curl: -H \"Content-Type: \(json)\".",
                headers: [.accept: json]
            )
        }
        try type.requireUTF8()
    }

    func requireUTF8() throws(Problem) {
        guard let charset = parameters["charset"], !["utf-8", "utf8", "us-ascii"].contains(charset) else { return }
        throw Problem(.unsupportedMediaType, "The charset is \(charset); JSON must be UTF-8.")
    }

    /// Such text can also be valid UTF-8, so only its declaration reveals it.
    func refuseWideCharset() throws(Problem) {
        guard let charset = parameters["charset"], ["utf-16", "utf-32"].contains(where: charset.hasPrefix) else {
            return
        }
        throw Problem(.unsupportedMediaType, "The charset is \(charset); text must be UTF-8.")
    }

    /// Returns the type that the client prefers. Ties go to the first in `names`.
    ///
    /// If the client accepts none of them, `Accept` is ignored, as RFC 9110 §12.5.1 allows.
    static func choose(among names: [String], for request: Request) -> String {
        guard let accept = request.header(.accept), accept != "*/*", accept != names[0] else { return names[0] }
        var best: (name: String, quality: Double) = (names[0], 0)
        for name in names {
            let quality = quality(of: name, accepting: accept)
            if quality > best.quality { best = (name, quality) }
        }
        return best.name
    }
}

extension MediaType {
    /// The quality value of a type, from 0 to 1. The most specific matching range in `Accept` applies.
    package static func quality(of name: String, accepting accept: String) -> Double {
        guard !accept.trimmed.isEmpty else { return 1 }
        let family = "\(name.prefix { $0 != "/" })/*"
        var best: (precision: Int, quality: Double) = (-1, 0)
        for range in accept.split(separator: ",") {
            guard let mediaType = MediaType(range) else { continue }
            let precision: Int
            switch mediaType.name {
            case name: precision = 2
            case family: precision = 1
            case "*/*": precision = 0
            default: continue
            }
            let quality = mediaType.parameters["q"].map { Double($0) ?? 0 } ?? 1
            if precision > best.precision { best = (precision, quality) }
        }
        return best.quality
    }
}
