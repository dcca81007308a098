import TandemCoding

/// Decodes the elements of a JSON array one at a time. All of them together would take many times the array's size.
struct ArrayElements: IteratorProtocol {
    private var scanner: JSONScanner

    /// - Parameter source: an array that `JSONScanner` has accepted, with its brackets.
    init(validated source: ArraySlice<UInt8>) { scanner = JSONScanner(Array(source)) }

    mutating func next() -> JSONDocument? {
        guard scanner.take(source: "[") || scanner.take(source: ","), !scanner.isAt("]") else { return nil }
        do throws(JSONSyntaxError) {
            let value = try scanner.value()
            if scanner.isAt("]") { scanner = JSONScanner([]) }
            guard case .object(let source) = value else { return .other(value) }
            return try JSONScanner.document(Array(source), membersMax: .max)
        } catch {
            preconditionFailure("the array is not valid")
        }
    }
}
