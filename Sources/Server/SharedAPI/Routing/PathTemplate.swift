/// A path template as in openapi.yaml: `/messages/{id}`. A name in braces matches one non-empty segment.
struct PathTemplate: Hashable, Sendable, CustomStringConvertible {
    /// The UTF-8 bytes of a path between two slashes.
    typealias Part = ArraySlice<UInt8>

    private enum Segment: Hashable, Sendable {
        case literal(Part)
        case variable(String)
    }

    let description: String
    private let segments: [Segment]

    init(_ template: String) {
        precondition(template.hasPrefix("/"), "a path template starts with a slash: \(template)")
        description = template
        segments = template.split(separator: "/", omittingEmptySubsequences: false).map { segment in
            segment.hasPrefix("{") && segment.hasSuffix("}")
                ? .variable(String(segment.dropFirst().dropLast())) : .literal(Part(segment.utf8))
        }
    }

    /// Whether it matches one path only.
    var isLiteral: Bool {
        segments.allSatisfy { segment in
            if case .literal = segment { true } else { false }
        }
    }

    /// The values of the template's variables in `path`; nil if the path does not match.
    func match(_ path: String) -> [String: String]? { match(Self.split(path)) }

    static func split(_ path: String) -> [Part] {
        Array(path.utf8).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    }

    func match(_ parts: [Part]) -> [String: String]? {
        guard parts.count == segments.count else { return nil }
        // Templates differ mostly in their last segment.
        for index in parts.indices.reversed() {
            switch segments[index] {
            case .literal(let text): if parts[index] != text { return nil }
            case .variable: if parts[index].isEmpty { return nil }
            }
        }
        var values: [String: String] = [:]
        for index in parts.indices {
            if case .variable(let name) = segments[index] {
                values[name] = String(decoding: parts[index], as: UTF8.self)
            }
        }
        return values
    }
}
