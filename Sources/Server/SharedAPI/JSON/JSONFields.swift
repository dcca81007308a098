package import TandemBroker
package import TandemCoding

/// A JSON object with known field names. Each accessor validates its field, and returns nil if it is absent.
///
/// A field that is null counts as absent, because many serializers write one for each property that is not set.
package struct JSONFields {
    private let members: [JSONDocument.Member]

    /// The total size of the names in a map, which are hashed before their own limits are checked.
    private static let namesBytesMax = 32 << 10

    /// - Parameters:
    ///   - ignored: names that are accepted, but not suggested in errors.
    ///   - example: a valid body, for the error message.
    package init(body: [UInt8], names: [String], ignoring ignored: [String] = [], example: String) throws(Problem) {
        // Parse one member more than there are names, which is enough to find an unknown or repeated one.
        let document = try JSONDocument(body: body, membersMax: names.count + ignored.count + 1, example: example)
        guard case .object(let members) = document else {
            throw Problem(.invalidBody, "The body must be an object such as \(example).")
        }
        try self.init(members, names: names, ignoring: ignored)
    }

    /// - Parameter names: nil allows any name.
    private init(_ members: [JSONDocument.Member], names: [String]?, ignoring ignored: [String] = []) throws(Problem) {
        var seen: Set<String> = []
        for member in members {
            if let names, !names.contains(member.name), !ignored.contains(member.name) {
                let advice = names.isEmpty ? "send no fields" : "valid fields are \(names.joined(separator: ", "))"
                throw .invalidField(member.name, "is unknown; \(advice)")
            }
            guard seen.insert(member.name).inserted else { throw .invalidField(member.name, "is given twice") }
        }
        self.members = members
    }

    /// Includes the fields that are null.
    package var names: [String] { members.map(\.name) }

    /// Whether the object has the field, even if it is null. In a merge patch, null restores a default.
    package func mentions(_ name: String) -> Bool { member(name) != nil }

    package subscript(name: String) -> JSONDocument.Value? {
        guard let value = member(name)?.value, value != .null else { return nil }
        return value
    }

    private func member(_ name: String) -> JSONDocument.Member? {
        members.first { ExactText($0.name) == ExactText(name) }
    }

    /// - Parameter expected: describes what `convert` accepts, such as "a string".
    package func value<Value>(
        _ name: String,
        _ expected: @autoclosure () -> String,
        _ convert: (JSONDocument.Value) -> Value?
    ) throws(Problem) -> Value? {
        guard let value = self[name] else { return nil }
        guard let converted = convert(value) else { throw .invalidField(name, "must be \(expected())") }
        return converted
    }

    package func string(_ name: String) throws(Problem) -> String? {
        try value(name, "a string, not \(self[name]?.kind ?? "")") { $0.text }
    }

    /// A content or an error text. See `JSONDocument.Value.freeText`.
    package func freeText(_ name: String) throws(Problem) -> String? {
        try value(name, "a string, not \(self[name]?.kind ?? "")") { $0.freeText }
    }

    package func requiredString(_ name: String) throws(Problem) -> String {
        guard let value = try string(name) else { throw .invalidField(name, "is missing; it must be a string") }
        return value
    }

    package func party(_ name: String) throws(Problem) -> ExactText? {
        let party = try string(name)
        if let rule = party.flatMap(Draft.partyViolation) { throw .invalidField(name, rule) }
        return party.map { ExactText($0) }
    }

    package func flag(_ name: String) throws(Problem) -> Bool {
        try value(name, "true or false") { if case .boolean(let flag) = $0 { flag } else { nil } } ?? false
    }

    package func number(_ name: String, in range: ClosedRange<Int>) throws(Problem) -> Int? {
        try value(name, "an integer from \(range.lowerBound) to \(range.upperBound)") {
            $0.wholeNumber.flatMap { Int(exactly: $0) }.flatMap { range.contains($0) ? $0 : nil }
        }
    }

    package func id(_ name: String) throws(Problem) -> UInt64? { try value(name, "a message id") { $0.messageID } }

    package func duration(_ name: String, in range: ClosedRange<Duration>) throws(Problem) -> Duration? {
        try value(name, "a duration \(Self.examples(in: range))") { $0.duration(in: range) }
    }

    package func durations(
        _ name: String,
        in range: ClosedRange<Duration>,
        count: ClosedRange<Int>
    ) throws(Problem) -> [Duration]? {
        try list(name, count: count, of: "durations \(Self.examples(in: range))") { $0.duration(in: range) }
    }

    private static func examples(in range: ClosedRange<Duration>) -> String {
        "such as \"1.5s\" or \"1h30m\", from \"\(range.lowerBound.shortForm)\" to \"\(range.upperBound.shortForm)\""
    }

    /// - Parameter expected: describes the elements, such as "strings".
    package func list<Element>(
        _ name: String,
        count: ClosedRange<Int>,
        of expected: String,
        _ convert: (JSONDocument.Value) -> Element?
    ) throws(Problem) -> [Element]? {
        try value(name, "an array of \(count.lowerBound) to \(count.upperBound) \(expected)") { value in
            guard case .array(let elements, let total)? = try? value.nested(elementsMax: count.upperBound) else {
                return nil
            }
            // `compactMap` would look up generic metadata for each element.
            var converted: [Element] = []
            converted.reserveCapacity(elements.count)
            for case .other(let value) in elements {
                guard let element = convert(value) else { return nil }
                converted.append(element)
            }
            return count.contains(total) && converted.count == total ? converted : nil
        }
    }

    /// The first `limit` elements of an array of objects.
    package func objects(_ name: String, names: [String], limit: Int) throws(Problem) -> [JSONFields]? {
        guard let value = self[name] else { return nil }
        guard case .array(let elements, _) = try nested(name, membersMax: names.count + 1, elementsMax: limit) else {
            throw .invalidField(name, "must be an array, not \(value.kind)")
        }
        return try elements.map { element throws(Problem) in
            guard case .object(let members) = element else { throw .invalidField(name, "must contain only objects") }
            return try JSONFields(members, names: names)
        }
    }

    /// - Parameter names: nil allows any name.
    package func object(_ name: String, names: [String]? = nil, ignoring ignored: [String] = [], limit: Int = 100)
        throws(Problem) -> JSONFields?
    {
        guard let value = self[name] else { return nil }
        guard case .object(let members) = try nested(name, membersMax: limit + 1) else {
            throw .invalidField(name, "must be an object, not \(value.kind)")
        }
        guard members.count <= limit else { throw .invalidField(name, "must have at most \(limit) entries") }
        guard members.reduce(0, { $0 + $1.name.utf8.count }) <= Self.namesBytesMax else {
            throw .invalidField(name, "has more than \(Self.namesBytesMax) bytes of names; use shorter ones")
        }
        return try JSONFields(members, names: names, ignoring: ignored)
    }

    private func nested(_ name: String, membersMax: Int, elementsMax: Int = 0) throws(Problem) -> JSONDocument? {
        do {
            return try self[name]?.nested(membersMax: membersMax, elementsMax: elementsMax)
        } catch {
            throw .invalidField(name, "is invalid: \(error.reason)")
        }
    }

    package func dictionary(_ name: String) throws(Problem) -> [String: String]? { try object(name)?.strings() }

    /// The entries of a map, which must be strings.
    package func strings() throws(Problem) -> [String: String] {
        var strings: [String: String] = [:]
        for member in members {
            guard let text = member.value.text else {
                throw .invalidField(member.name, "must be a string, not \(member.value.kind)")
            }
            strings[member.name] = text
        }
        return strings
    }
}

extension JSONDocument.Value {
    package var text: String? { if case .string(let text) = self { text } else { nil } }

    package var messageID: UInt64? { wholeNumber.flatMap { $0 <= Int64.max ? $0 : nil } }

    package func duration(in range: ClosedRange<Duration>) -> Duration? {
        text.flatMap { Duration(shortForm: $0) }.flatMap { range.contains($0) ? $0 : nil }
    }
}
