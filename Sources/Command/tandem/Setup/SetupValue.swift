import TandemBroker
import TandemCoding

/// A JSON value from a set-up file or a response. It keeps the order of members and the spelling of numbers, because
/// both belong to a message's content.
struct SetupValue: Sendable {
    typealias Member = (name: String, value: SetupValue)

    enum Content: Sendable {
        case text(String)
        /// A number, a Boolean or null, in JSON.
        case literal(String)
        case list([SetupValue])
        case object([Member])
    }

    var content: Content
    /// Where it starts in its file; for a member, where its name is.
    var line: Int

    /// The limit for a file. Each value takes far more memory than its text, so readers count while they read.
    static let valuesMax: Int = 2_000_000
    static let tooManyValues: String = "The file has more than \(valuesMax) values. Split it."

    static let null = SetupValue(.literal("null"))
    static let empty = SetupValue(.object([]))

    init(_ content: Content, line: Int = 0) {
        self.content = content
        self.line = line
    }

    var text: String? { if case .text(let text) = content { text } else { nil } }
    var literal: String? { if case .literal(let literal) = content { literal } else { nil } }
    var items: [SetupValue]? { if case .list(let items) = content { items } else { nil } }
    var members: [Member]? { if case .object(let members) = content { members } else { nil } }
    var names: [String] { members?.map(\.name) ?? [] }
    var isNull: Bool { literal == "null" }

    /// A member of an object. Setting nil removes it.
    subscript(name: String) -> SetupValue? {
        get { members?.first { ExactText($0.name) == ExactText(name) }?.value }
        set {
            guard var members else { return }
            let index = members.firstIndex { ExactText($0.name) == ExactText(name) }
            let replacement: [Member] = newValue.map { [(name, $0)] } ?? []
            members.replaceSubrange(index.map { $0..<$0 + 1 } ?? members.count..<members.count, with: replacement)
            content = .object(members)
        }
    }

    /// The members with these names, in this order, unless they are null.
    func selecting(_ names: [String]) -> SetupValue {
        var selected = SetupValue.empty
        for name in names where self[name]?.isNull == false { selected[name] = self[name] }
        return selected
    }

    /// The line of the field that a problem names. That is a path such as `push.url`, or only a nested field's name.
    func line(of field: String?) -> Int {
        guard let field else { return line }
        let nested = (members ?? []).compactMap { $0.value[field] }.first
        let byPath = field.split(separator: ".").reduce(self) { $0[String($1)] ?? $0 }
        return (self[field] ?? nested ?? byPath).line
    }
}

extension SetupValue: Equatable {
    static func == (left: SetupValue, right: SetupValue) -> Bool { left.json == right.json }
}

// MARK: JSON

extension SetupValue {
    /// - Throws: a syntax error, or one with the reason `tooManyValues`.
    init(json bytes: [UInt8], valuesMax: Int = .max) throws(JSONSyntaxError) {
        var (line, counted, values) = (1, 0, 0)
        func read(_ scanner: inout JSONScanner) throws(JSONSyntaxError) -> SetupValue {
            values += 1
            guard values <= valuesMax else { throw scanner.error(Self.tooManyValues) }
            let isObject = scanner.isAt("{")
            let start = scanner.rest.startIndex
            line += bytes[counted..<start].count { $0 == UInt8(ascii: "\n") }
            counted = start
            let first = line
            if isObject {
                var members: [Member] = []
                try scanner.members { scanner throws(JSONSyntaxError) in
                    members.append((try scanner.freeMemberName(), try read(&scanner)))
                }
                return SetupValue(.object(members), line: first)
            }
            if scanner.isAt("[") {
                var items: [SetupValue] = []
                try scanner.array { scanner throws(JSONSyntaxError) in items.append(try read(&scanner)) }
                return SetupValue(.list(items), line: first)
            }
            if let text = try scanner.value().freeText { return SetupValue(.text(text), line: first) }
            return SetupValue(
                .literal(String(decoding: bytes[start..<scanner.rest.startIndex], as: UTF8.self)),
                line: first
            )
        }
        var scanner = JSONScanner(bytes)
        let value = try read(&scanner)
        try scanner.end()
        self = value
    }

    var json: [UInt8] { json(indent: nil) }

    /// - Parameter indent: the current indentation, or nil for a single line.
    func json(indent: String?) -> [UInt8] {
        let inner = indent.map { $0 + "  " }
        func enclose(_ parts: [[UInt8]], in open: String, _ close: String) -> [UInt8] {
            guard !parts.isEmpty else { return Array((open + close).utf8) }
            let lineStart = inner.map { "\n" + $0 } ?? ""
            var bytes = Array((open + lineStart).utf8)
            bytes += parts.joined(separator: Array(("," + lineStart).utf8))
            bytes += ((indent.map { "\n" + $0 } ?? "") + close).utf8
            return bytes
        }
        switch content {
        case .text(let text):
            var bytes: [UInt8] = []
            bytes.append(json: text)
            return bytes
        case .literal(let literal): return Array(literal.utf8)
        case .list(let items): return enclose(items.map { $0.json(indent: inner) }, in: "[", "]")
        case .object(let members):
            let colon = Array((indent == nil ? ":" : ": ").utf8)
            let parts: [[UInt8]] = members.map {
                SetupValue(.text($0.name)).json + colon + $0.value.json(indent: inner)
            }
            return enclose(parts, in: "{", "}")
        }
    }
}
