/// A YAML value in which each alias is replaced by its anchor's value. The caller decides what a plain scalar means.
package struct YAMLNode: Sendable {
    package typealias Pair = (key: YAMLNode, value: YAMLNode)

    package struct Scalar: Sendable {
        package var text: String
        /// Whether it has no quotes and is not a block. The writer still adds quotes that the syntax requires.
        package var isPlain: Bool
        package var tag: String?

        package init(_ text: String, isPlain: Bool, tag: String? = nil) {
            self.text = text
            self.isPlain = isPlain
            self.tag = tag
        }

        /// Whether its quotes or its tag rule out a number, a Boolean and null.
        package var isText: Bool { tag.map { $0 == "tag:yaml.org,2002:str" } ?? !isPlain }
    }

    package enum Content: Sendable {
        case scalar(Scalar)
        case sequence([YAMLNode])
        case mapping([Pair])
    }

    package let content: Content
    package let line: Int
    /// The levels of collections in it, including those that aliases add.
    let height: Int

    package init(_ content: Content, line: Int = 0) {
        self.content = content
        self.line = line
        switch content {
        case .scalar: height = 0
        case .sequence(let items): height = 1 + items.reduce(0) { max($0, $1.height) }
        case .mapping(let pairs): height = 1 + pairs.reduce(0) { max($0, $1.key.height, $1.value.height) }
        }
    }

    package var scalar: Scalar? { if case .scalar(let scalar) = content { scalar } else { nil } }
}

/// No case quotes a value of the document, because that could be a secret.
package enum YAMLError: Error {
    case syntax(String, line: Int)
    case invalid(String, line: Int)
    case repeatedKey(String, line: Int)
    case tooManyValues(line: Int)
    /// libyaml could not allocate memory, or refused to write a value.
    case library(String)
}
