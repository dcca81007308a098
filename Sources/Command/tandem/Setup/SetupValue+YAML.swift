import TandemBroker
import TandemClientCommands
import TandemCoding
import TandemYAML

// MARK: Reading

extension SetupValue {
    /// Aliases can make a short file expand to any size.
    private struct Budget {
        let valuesMax: Int
        private var values = 0
        private var bytes = 0

        init(valuesMax: Int) { self.valuesMax = valuesMax }

        mutating func spend(values count: Int, text: String?, line: Int) throws {
            values += count
            bytes += text?.utf8.count ?? 0
            if values > valuesMax { throw SetupError(line, SetupValue.tooManyValues) }
            guard bytes > TextFile.bytesMax else { return }
            throw SetupError(
                line,
                "With its aliases, the file is larger than \(TextFile.bytesMax >> 20) MiB. Split it."
            )
        }
    }

    init(yaml text: String, valuesMax: Int = SetupValue.valuesMax) throws {
        let root: YAMLNode?
        do {
            root = try YAMLReader.document(in: text, valuesMax: valuesMax)
        } catch let error as YAMLError {
            throw SetupError(error, in: text)
        }
        var budget = Budget(valuesMax: valuesMax)
        self = try root.map { try SetupValue($0, line: $0.line, budget: &budget) } ?? .null
    }

    private init(_ node: YAMLNode, line: Int, budget: inout Budget) throws {
        try budget.spend(values: 1, text: node.scalar?.text, line: line)
        switch node.content {
        case .scalar(let scalar):
            try StraySpace.refuse(in: scalar, line: node.line)
            self.init(try Self.content(of: scalar, line: line), line: line)
        case .sequence(let sequence):
            let items = try sequence.map { try SetupValue($0, line: $0.line, budget: &budget) }
            self.init(.list(items), line: line)
        case .mapping(let mapping): self.init(.object(try Self.members(of: mapping, budget: &budget)), line: line)
        }
    }

    /// Only what JSON reads as a number is one, so `no`, `010` and `12:30` stay text.
    private static func content(of scalar: YAMLNode.Scalar, line: Int) throws -> Content {
        let text = scalar.text
        if scalar.isText { return .text(text) }
        if let tag = scalar.tag {
            throw SetupError(line, "Tags such as \(tag.excerpt) are not supported. Put text in quotes.")
        }
        if text.hasTooManyMarks { return .text(text) }
        if ["", "~", "null", "Null", "NULL"].contains(text) { return .literal("null") }
        if ["true", "True", "TRUE", "false", "False", "FALSE"].contains(text) { return .literal(text.lowercased()) }
        return isNumber(text) ? .literal(text) : .text(text)
    }

    private static func isNumber(_ text: String) -> Bool {
        guard case .other(.number)? = try? JSONScanner.document(Array(text.utf8), membersMax: 0) else { return false }
        return true
    }

    private static func members(of mapping: [YAMLNode.Pair], budget: inout Budget) throws -> [Member] {
        var members: [Member] = []
        var inherited: [Member] = []
        for (key, node) in mapping {
            let line = key.line
            guard let name = key.scalar else { throw SetupError(line, "A name must be text. Put it in quotes.") }
            try budget.spend(values: 0, text: name.text, line: line)
            try StraySpace.refuse(in: name, line: line)
            let value = try SetupValue(node, line: line, budget: &budget)
            guard ExactText(name.text) == "<<", name.isPlain else {
                members.append((name.text, value))
                continue
            }
            for source in value.items ?? [value] {
                guard let merged = source.members else { throw SetupError(line, "<< needs an alias of a mapping.") }
                inherited += merged
            }
        }
        var names = Set(members.map { ExactText($0.name) })
        return inherited.filter { names.insert(ExactText($0.name)).inserted } + members
    }
}

extension SetupError {
    fileprivate init(_ error: YAMLError, in text: String) {
        switch error {
        case .syntax(let problem, let line):
            if let fence = Self.lineOfCodeFence(in: text) {
                self.init(fence, "The line is a Markdown code fence. Remove it, and any text outside the fences.")
                return
            }
            let advice = "Indent with spaces, and quote text that starts with a symbol or has \": \"."
            self.init(line, "Invalid YAML: \(problem). \(StraySpace.advice(for: text, through: line) ?? advice)")
        case .invalid(let problem, let line): self.init(line, "Invalid YAML: \(problem).")
        case .repeatedKey(let name, let line):
            // Stray spaces don't indent, so the fields of different entries become the keys of one mapping.
            self = StraySpace.error(in: name, line: line) ?? SetupError(line, repeated: name)
        case .tooManyValues(let line): self.init(line, SetupValue.tooManyValues)
        case .library(let problem): self.init(1, "libyaml failed: \(problem).")
        }
    }

    /// A fence in a message's content is indented.
    private static func lineOfCodeFence(in text: String) -> Int? {
        LineSequence(Array(text.utf8)).enumerated().first { $0.element.starts(with: "```".utf8) }.map { $0.offset + 1 }
    }
}

// MARK: Writing

extension SetupValue {
    private static let keywords: Set<String> = [
        "", "~", "<<", "=", "null", "true", "false", "yes", "no", "on", "off", ".nan", ".inf", "+.inf", "-.inf",
    ]

    func yaml() throws -> String { try YAMLWriter.document(node) }

    private var node: YAMLNode {
        switch content {
        case .text(let text): YAMLNode(.scalar(.init(text, isPlain: !Self.needsQuotes(text))))
        case .literal(let literal): YAMLNode(.scalar(.init(literal, isPlain: true)))
        case .list(let items): YAMLNode(.sequence(items.map(\.node)))
        case .object(let members): YAMLNode(.mapping(members.map { (SetupValue(.text($0.name)).node, $0.value.node) }))
        }
    }

    /// For the sake of other tools, this includes what YAML 1.1 could read as a Boolean, a number or a time.
    private static func needsQuotes(_ text: String) -> Bool {
        if text.hasTooManyMarks { return true }
        if keywords.contains(text.lowercased()) || text.contains(where: \.isNewline) { return true }
        if StraySpace.first(in: text.unicodeScalars) != nil { return true }
        let unsigned = text.drop { "+-".contains($0) }
        guard let first = unsigned.first, first.isNumber || first == "." else { return false }
        let hasRadix = ["0b", "0o", "0x"].contains { unsigned.hasPrefix($0) }
        return hasRadix || unsigned.allSatisfy { $0.isNumber || "+-._:eETtZ \t".contains($0) }
    }
}
