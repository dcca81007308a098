import TandemCoding

/// The parts of a request target (RFC 9112 §3.2). The library's own decoding loses bytes after %00, and turns "+" into
/// a space everywhere.
struct RequestTarget: Sendable {
    /// The target as sent.
    let raw: String
    let path: String
    /// The host, if the target is in absolute form.
    let authority: String?
    let query: [(name: String, value: String)]

    static let marksRule = "The request target has \(CombiningMarks.excess)."

    /// Why a target is refused.
    struct Malformed: Error, Equatable {
        let reason: String
    }
}

extension RequestTarget {
    /// Parses a raw target. The error's reason is suitable for the client.
    init(_ bytes: some Collection<UInt8>) throws(Malformed) {
        let needsNoDecoding = bytes.allSatisfy { $0 > UInt8(ascii: "%") && $0 < 0x7F && $0 != UInt8(ascii: "?") }
        guard needsNoDecoding, bytes.first == UInt8(ascii: "/") else {
            try self.init(decoding: Array(bytes))
            return
        }
        let path = String(decoding: bytes, as: UTF8.self)
        self.init(raw: path, path: path, authority: nil, query: [])
    }

    private init(decoding bytes: [UInt8]) throws(Malformed) {
        guard bytes.allSatisfy({ $0 > 0x20 && $0 != 0x7f && $0 != UInt8(ascii: "#") }) else {
            throw Malformed(reason: "The request target contains a control character, a space or a fragment.")
        }
        guard let raw = bytes.withUnsafeBufferPointer({ String(utf8: $0) }) else {
            throw Malformed(reason: "The request target is not UTF-8.")
        }
        self.raw = raw
        let (authority, origin) = try Self.parts(bytes[...])
        self.authority = authority.map { String(decoding: $0, as: UTF8.self) }
        let questionMark = origin.firstIndex(of: UInt8(ascii: "?")) ?? origin.endIndex
        let pathBytes = origin[..<questionMark]
        if pathBytes.contains(UInt8(ascii: "%")) {
            guard let decoded = PercentDecoding.decode(pathBytes, plusIsSpace: false) else {
                throw Malformed(reason: "The path has a bad percent escape, %00, or does not decode to UTF-8.")
            }
            path = decoded
        } else {
            path = String(decoding: pathBytes, as: UTF8.self)
        }
        query = try Self.parseQuery(origin[questionMark...].dropFirst())
        let hasMarkedParameter = query.contains { $0.name.hasTooManyMarks || $0.value.hasTooManyMarks }
        if raw.hasTooManyMarks || path.hasTooManyMarks || hasMarkedParameter { throw Malformed(reason: Self.marksRule) }
    }

    /// Splits the target into `http://authority`, if it is in absolute form, and `/path?query` or `*`.
    private static func parts(
        _ bytes: ArraySlice<UInt8>
    ) throws(Malformed) -> (authority: ArraySlice<UInt8>?, origin: ArraySlice<UInt8>) {
        if bytes.first == UInt8(ascii: "/") || bytes.elementsEqual("*".utf8) { return (nil, bytes) }
        for scheme in ["http://", "https://"] where startsWithoutCase(bytes, scheme) {
            let afterScheme = bytes.dropFirst(scheme.utf8.count)
            let authority = afterScheme.prefix { $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: "?") }
            let rest = afterScheme.dropFirst(authority.count)
            guard !authority.isEmpty else { break }
            return (authority, rest.first == UInt8(ascii: "/") ? rest : ([UInt8(ascii: "/")] + rest)[...])
        }
        throw Malformed(reason: "The request target is neither a path nor an http URL.")
    }

    private static func startsWithoutCase(_ bytes: ArraySlice<UInt8>, _ word: String) -> Bool {
        let start = bytes.prefix(word.utf8.count)
        return start.count == word.utf8.count && zip(start, word.utf8).allSatisfy { $0 | 0x20 == $1 | 0x20 }
    }

    private static func parseQuery(
        _ bytes: ArraySlice<UInt8>
    ) throws(Malformed) -> [(name: String, value: String)] {
        guard !bytes.isEmpty else { return [] }
        var query: [(name: String, value: String)] = []
        query.reserveCapacity(4)
        var start = bytes.startIndex
        while start < bytes.endIndex {
            let piece = bytes[start...].prefix { $0 != UInt8(ascii: "&") }
            start = piece.endIndex + 1
            if piece.isEmpty { continue }
            guard let field = PercentDecoding.field(piece) else {
                throw Malformed(reason: "The query has a bad percent escape, %00, or does not decode to UTF-8.")
            }
            query.append(field)
        }
        return query
    }
}
