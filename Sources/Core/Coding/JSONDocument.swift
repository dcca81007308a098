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
        case string(String)
        /// The number as it is written.
        case number(String)
        case boolean(Bool)
        case null
        /// The source text, including the brackets. It is boxed to keep the other cases small.
        indirect case array(ArraySlice<UInt8>)
        indirect case object(ArraySlice<UInt8>)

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
