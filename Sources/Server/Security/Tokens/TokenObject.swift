import TandemCoding

/// A JSON object without duplicate names, such as the header or the payload of a token.
struct TokenObject {
    private(set) var values: [String: JSONDocument.Value] = [:]

    init(_ json: [UInt8], part: String) throws(TokenError) {
        var scanner = JSONScanner(json)
        var hasDuplicate = false
        do {
            try scanner.object { scanner, name throws(JSONSyntaxError) in
                if values.updateValue(try scanner.value(), forKey: name) != nil { hasDuplicate = true }
            }
            try scanner.end()
        } catch {
            throw .invalid("the \(part) is not a JSON object (\(error))")
        }
        if hasDuplicate { throw .invalid("the \(part) has a duplicate name") }
    }

    /// Looks up a member, or a nested one such as `realm_access.roles`. Names may contain dots themselves.
    func value(at path: String) -> JSONDocument.Value? {
        if let value = values[path] { return value }
        for dot in path.indices where path[dot] == "." {
            let nested = values[String(path[..<dot])]?.members
            if let value = nested?.value(at: String(path[dot...].dropFirst())) { return value }
        }
        return nil
    }

    /// Nil if the member is missing.
    func strings(_ name: String) throws(TokenError) -> [String]? {
        guard let value = values[name] else { return nil }
        guard let elements = value.elements, elements.allSatisfy({ $0.asString != nil }) else {
            throw .invalid("the claim \(name) must be an array of strings")
        }
        return elements.compactMap(\.asString)
    }

    func string(_ name: String) throws(TokenError) -> String {
        guard let value = values[name] else { throw .invalid("the claim \(name) is missing") }
        guard case .string(let text) = value else { throw .invalid("the claim \(name) must be a string") }
        return text
    }

    /// A NumericDate (RFC 7519), without its fraction. Values after the year 9999, usually milliseconds, are rejected.
    func seconds(_ name: String) throws(TokenError) -> UInt64? {
        guard let value = values[name] else { return nil }
        guard case .number(let text) = value, let number = Double(text), (0..<253_402_300_800).contains(number) else {
            throw .invalid("the claim \(name) must be a number of seconds (not milliseconds) since 1970")
        }
        return UInt64(number)
    }
}

extension JSONDocument.Value {
    var asString: String? { if case .string(let text) = self { text } else { nil } }

    /// A string, or a number as it was written.
    var asName: String? { if case .number(let text) = self { text } else { asString } }

    /// Nil unless the value is an object without duplicate names.
    var members: TokenObject? {
        guard case .object(let source) = self else { return nil }
        return try? TokenObject(Array(source), part: "value")
    }

    /// Nil unless the value is an array.
    var elements: [JSONDocument.Value]? {
        guard case .array(let source) = self else { return nil }
        var scanner = JSONScanner(Array(source))
        var elements: [JSONDocument.Value] = []
        do {
            try scanner.array { scanner throws(JSONSyntaxError) in elements.append(try scanner.value()) }
        } catch {
            return nil
        }
        return elements
    }

    /// The string itself, or the strings of an array.
    var oneOrMoreStrings: [String] { (elements ?? [self]).compactMap(\.asString) }
}
