/// A shallowly parsed JSON text: the members of an object or, on request, of the objects in an array. Other nested
/// values are validated and kept as source text.
package enum JSONDocument: Equatable {
    case object([Member])
    /// - Parameter count: the total number of elements, including those that were not decoded.
    case array([JSONDocument], count: Int)
    case other(Value)

    package struct Member: Equatable {
        package var name: String
        package var value: Value

        package init(name: String, value: Value) {
            self.name = name
            self.value = value
        }
    }

    package enum Value: Equatable {
        /// A string that is safe to compare and to hash.
        case string(String)
        /// A string that exceeds the limit of `CombiningMarks`, as UTF-8. Only `freeText` returns it.
        indirect case markedText([UInt8])
        /// The number as it is written.
        case number(String)
        case boolean(Bool)
        case null
        /// The source text, including the brackets. It is boxed to keep the other cases small.
        indirect case array(ArraySlice<UInt8>)
        indirect case object(ArraySlice<UInt8>)

        package init(text: String) { self = text.hasTooManyMarks ? .markedText(Array(text.utf8)) : .string(text) }

        /// Any string, for a value that is stored or shortened, but never compared or hashed as a `String`.
        package var freeText: String? {
            switch self {
            case .string(let text): text
            case .markedText(let bytes): String(decoding: bytes, as: UTF8.self)
            default: nil
            }
        }

        /// Parses an array or an object, with the limits of `JSONScanner.document`. Nil for any other value.
        ///
        /// - Throws: only if a name has too many combining marks, because the syntax is already checked.
        package func nested(membersMax: Int = 0, elementsMax: Int = 0) throws(JSONSyntaxError) -> JSONDocument? {
            switch self {
            case .array(let source), .object(let source):
                try JSONScanner.document(Array(source), membersMax: membersMax, elementsMax: elementsMax)
            case .string, .markedText, .number, .boolean, .null: nil
            }
        }

        /// The value as an unsigned integer, in any notation: JSON does not distinguish 1.0 from 1. Nil for any other
        /// value.
        package var wholeNumber: UInt64? {
            guard case .number(let text) = self else { return nil }
            return UInt64(text) ?? Double(text).flatMap(UInt64.init(exactly:))
        }

        /// The name of the JSON type with its article, such as "a string".
        package var kind: String {
            switch self {
            case .string: "a string"
            case .markedText: "text with \(CombiningMarks.excess)"
            case .number: "a number"
            case .boolean: "a boolean"
            case .null: "null"
            case .array: "an array"
            case .object: "an object"
            }
        }
    }

    /// The name of the JSON type with its article, such as "an object".
    package var kind: String {
        switch self {
        case .object: "an object"
        case .array: "an array"
        case .other(let value): value.kind
        }
    }
}

/// The position and cause of a JSON syntax error.
package struct JSONSyntaxError: Error, Equatable, CustomStringConvertible {
    package var reason: String
    /// The byte offset in the text.
    package var offset: Int
    /// The 1-based line number.
    package var line: Int
    /// The 1-based column, in bytes.
    package var column: Int

    package init(reason: String, offset: Int, in bytes: [UInt8]) {
        self.reason = reason
        self.offset = offset
        let before = bytes[..<min(offset, bytes.count)]
        line = before.count { $0 == 0x0A } + 1
        column = offset - (before.lastIndex(of: 0x0A).map { $0 + 1 } ?? 0) + 1
    }

    package var description: String { "line \(line), column \(column): \(reason)" }
}
