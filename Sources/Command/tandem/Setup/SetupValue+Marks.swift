import TandemCoding

extension SetupValue {
    /// Enforces the limit of `CombiningMarks`, except in a message's content and attributes.
    func requireFewMarks(isMessage: Bool = false) throws {
        let excess = "has \(CombiningMarks.excess). Remove some."
        if text?.hasTooManyMarks == true { throw SetupError(line, "The text \(excess)") }
        for item in items ?? [] { try item.requireFewMarks() }
        for (name, value) in members ?? [] {
            if name.hasTooManyMarks { throw SetupError(value.line, "The name \(excess)") }
            if isMessage, name == "content" || name == "attributes" { continue }
            try value.requireFewMarks(isMessage: name == "message")
        }
    }
}
