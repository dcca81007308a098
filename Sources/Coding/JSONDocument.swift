/// The contents of a JSON text, as far as this server needs them: the members of an object, or of objects in an array
/// if that is asked for. Other nested values are checked and kept as text.
package enum JSONDocument: Equatable {
    case object([Member])
    /// - Parameter count: the number of all elements, including those that were not read.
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

        /// A number without a fraction, however it is written: JSON does not distinguish 1.0 from 1. Nil for anything
        /// else.
        package var wholeNumber: UInt64? {
            guard case .number(let text) = self else { return nil }
            return UInt64(text) ?? Double(text).flatMap(UInt64.init(exactly:))
        }

        /// The kind with its article: "a string".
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

    /// The kind with its article: "an object".
    package var kind: String {
        switch self {
        case .object: "an object"
        case .array: "an array"
        case .other(let value): value.kind
        }
    }
}

/// Where and why a text is not JSON.
package struct JSONSyntaxError: Error, Equatable, CustomStringConvertible {
    package var reason: String
    /// Bytes from the start.
    package var offset: Int
    /// The line, from 1.
    package var line: Int
    /// Bytes from the start of the line, from 1.
    package var column: Int

    init(reason: String, offset: Int, in bytes: [UInt8]) {
        self.reason = reason
        self.offset = offset
        let before = bytes[..<min(offset, bytes.count)]
        line = before.count { $0 == 0x0A } + 1
        column = offset - (before.lastIndex(of: 0x0A).map { $0 + 1 } ?? 0) + 1
    }

    package var description: String { "line \(line), column \(column): \(reason)" }
}
