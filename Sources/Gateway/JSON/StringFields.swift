/// A body that is a JSON object of strings with known names.
struct StringFields {
    private let values: [String: String]

    /// - Parameter example: a valid body, for clients that send none.
    /// - Throws: a problem that says where the text is not JSON, or which field is wrong and how.
    init(json body: [UInt8], names: [String], example: String) throws(Problem) {
        // One more than there are fields: if there are more members, one is unknown or repeated.
        let document = try JSONDocument(body: body, membersMax: names.count + 1, example: example)
        guard case .object(let members) = document else {
            throw Problem(.invalidBody, "The body must be an object such as \(example).")
        }
        var values: [String: String] = [:]
        for member in members {
            guard names.contains(member.name) else {
                throw .invalidField(member.name, "is unknown; valid fields are \(names.joined(separator: ", "))")
            }
            guard case .string(let text) = member.value else {
                throw .invalidField(member.name, "must be a string, not \(member.value.kind)")
            }
            guard values.updateValue(text, forKey: member.name) == nil else {
                throw .invalidField(member.name, "is given twice")
            }
        }
        self.values = values
    }

    /// The value of an optional field.
    subscript(name: String) -> String? { values[name] }

    /// The value of a required field.
    func required(_ name: String) throws(Problem) -> String {
        guard let value = values[name] else { throw .invalidField(name, "is missing; it must be a string") }
        return value
    }
}
