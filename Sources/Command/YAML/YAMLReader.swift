import CTandemYAML

/// Builds nodes from libyaml's events. libyaml's own loader rejects a redefined anchor, and hides explicit tags.
package struct YAMLReader {
    /// Nodes are read, converted and released recursively, so their depth must fit on the stack.
    private static let depthMax: Int = 256

    private let parser: UnsafeMutablePointer<yaml_parser_t>
    private let input: UnsafeBufferPointer<UInt8>
    private var anchors: [String: YAMLNode] = [:]
    private var valuesLeft: Int

    /// Returns the only document of `text`, or nil if it has none.
    ///
    /// - Parameter valuesMax: limits the items and pairs of all collections together. An alias counts as one.
    package static func document(in text: String, valuesMax: Int = .max) throws -> YAMLNode? {
        guard !text.isEmpty else { return nil }
        // libyaml keeps pointers to the parser and to its input.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { parser.deallocate() }
        guard yaml_parser_initialize(parser) == 1 else { throw YAMLError.library("out of memory") }
        defer { yaml_parser_delete(parser) }
        return try Array(text.utf8).withUnsafeBufferPointer { input in
            yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
            yaml_parser_set_input_string(parser, input.baseAddress, input.count)
            var reader = YAMLReader(parser: parser, input: input, valuesMax: valuesMax)
            return try reader.stream()
        }
    }

    private init(parser: UnsafeMutablePointer<yaml_parser_t>, input: UnsafeBufferPointer<UInt8>, valuesMax: Int) {
        self.parser = parser
        self.input = input
        valuesLeft = valuesMax
    }

    private mutating func stream() throws -> YAMLNode? {
        var root: YAMLNode?
        while true {
            var event = try nextEvent()
            defer { yaml_event_delete(&event) }
            if event.type == YAML_STREAM_END_EVENT { return root }
            guard event.type == YAML_DOCUMENT_START_EVENT else { continue }
            guard root == nil else {
                let problem = "expected a single document in the stream but found another document"
                throw YAMLError.invalid(problem, line: event.start_mark.line + 1)
            }
            root = try nextNode(depth: 0)
        }
    }

    /// Returns nil at the end of the enclosing collection.
    private mutating func nextNode(depth: Int) throws -> YAMLNode? {
        var event = try nextEvent()
        defer { yaml_event_delete(&event) }
        let line = event.start_mark.line + 1
        try require(depth: depth, line: line)
        switch event.type {
        case YAML_ALIAS_EVENT:
            guard let node = anchors[String(cString: event.data.alias.anchor)] else {
                throw YAMLError.invalid("found undefined alias", line: line)
            }
            try require(depth: depth + node.height, line: line)
            return node
        case YAML_SCALAR_EVENT:
            let source = event.data.scalar
            let scalar = YAMLNode.Scalar(
                String(decoding: UnsafeBufferPointer(start: source.value, count: source.length), as: UTF8.self),
                isPlain: source.style == YAML_PLAIN_SCALAR_STYLE,
                tag: source.tag.map { String(cString: $0) }
            )
            return remember(YAMLNode(.scalar(scalar), line: line), as: source.anchor)
        case YAML_SEQUENCE_START_EVENT:
            var items: [YAMLNode] = []
            while let item = try nextNode(depth: depth + 1) {
                try count(item)
                items.append(item)
            }
            return remember(YAMLNode(.sequence(items), line: line), as: event.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT:
            let pairs = try pairs(depth: depth + 1)
            return remember(YAMLNode(.mapping(pairs), line: line), as: event.data.mapping_start.anchor)
        default: return nil
        }
    }

    private mutating func pairs(depth: Int) throws -> [YAMLNode.Pair] {
        var pairs: [YAMLNode.Pair] = []
        var lines: [[UInt8]: Int] = [:]
        while let key = try nextNode(depth: depth), let value = try nextNode(depth: depth) {
            if let name = key.scalar?.text, let first = lines.updateValue(key.line, forKey: Array(name.utf8)) {
                throw YAMLError.repeatedKey(name, line: first)
            }
            try count(key)
            pairs.append((key, value))
        }
        return pairs
    }

    private mutating func remember(_ node: YAMLNode, as anchor: UnsafeMutablePointer<UInt8>?) -> YAMLNode {
        if let anchor { anchors[String(cString: anchor)] = node }
        return node
    }

    private mutating func count(_ node: YAMLNode) throws {
        valuesLeft -= 1
        if valuesLeft < 0 { throw YAMLError.tooManyValues(line: node.line) }
    }

    private func require(depth: Int, line: Int) throws {
        guard depth > Self.depthMax else { return }
        throw YAMLError.invalid("values are nested more than \(Self.depthMax) levels deep", line: line)
    }

    /// The caller must delete the event.
    private func nextEvent() throws -> yaml_event_t {
        var event = yaml_event_t()
        if yaml_parser_parse(parser, &event) == 1 { return event }
        let state = parser.pointee
        guard let problem = state.problem.map({ String(cString: $0) }) else { throw YAMLError.library("out of memory") }
        if state.error == YAML_READER_ERROR {
            let preceding = String(decoding: input.prefix(state.problem_offset), as: UTF8.self)
            throw YAMLError.invalid(problem, line: preceding.count(where: \.isNewline) + 1)
        }
        let start = state.context_mark.line + 1
        let place = state.context.map { " \(String(cString: $0)) that starts in line \(start)" } ?? ""
        throw YAMLError.syntax(problem + place, line: state.problem_mark.line + 1)
    }
}
