import TandemCoding

/// Decodes the elements of a JSON array one at a time. All of them together would take many times the array's size.
struct ArrayElements: IteratorProtocol {
    private var scanner: JSONScanner

    /// - Parameter source: an array that `JSONScanner` has accepted, with its brackets.
    init(validated source: ArraySlice<UInt8>) { scanner = JSONScanner(Array(source)) }

    /// Accepting the array has not checked the names of its objects, so an element can still be invalid.
    mutating func next() -> Result<JSONDocument, JSONSyntaxError>? {
        guard scanner.take(source: "[") || scanner.take(source: ","), !scanner.isAt("]") else { return nil }
        return Result { () throws(JSONSyntaxError) in
            let value = try scanner.value()
            if scanner.isAt("]") { scanner = JSONScanner([]) }
            return try value.nested(membersMax: .max) ?? .other(value)
        }
    }
}
