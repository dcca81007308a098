/// A scope whose name may contain claims, such as `receive:user/{sub}`.
///
/// The kind of scope is fixed before any claim is read, so a claim's value can only ever be part of one name.
struct ScopeTemplate: Sendable {
    /// The text before the first claim, including the kind of scope.
    private let start: String
    /// Each claim, and the text that follows it.
    private let parts: [(claim: String, suffix: String)]
    /// The scope for some value of each claim.
    let example: Scope
    /// Whether this is `to:NAME` or `to-prefix:TEXT`. Its scope only stands for the names, and must never be granted.
    let limitsRecipients: Bool

    init(parsing text: String) throws(SecurityError) {
        let pieces = text.split(separator: "{", omittingEmptySubsequences: false)
        let limitsRecipients = text.hasPrefix("to:") || text.hasPrefix("to-prefix:")
        let start = limitsRecipients ? "receive" + String(pieces[0].dropFirst("to".count)) : String(pieces[0])
        var parts: [(claim: String, suffix: String)] = []
        let unbalanced = SecurityError("the braces in \(text) must each enclose the name of a claim, as in {sub}")
        for piece in pieces.dropFirst() {
            let halves = piece.split(separator: "}", omittingEmptySubsequences: false)
            guard halves.count == 2, !halves[0].isEmpty else { throw unbalanced }
            parts.append((String(halves[0]), String(halves[1])))
        }
        guard !start.contains("}") else { throw unbalanced }
        let example = parts.reduce(start) { $0 + "x" + $1.suffix }
        guard let scope = Scope(example), parts.isEmpty || start.contains(":") else {
            throw SecurityError(
                "\(text) is not a scope: use \(Scope.forms). For recipients, use to:NAME, to-prefix:TEXT or to-any"
            )
        }
        self.start = start
        self.parts = parts
        self.example = scope
        self.limitsRecipients = limitsRecipients
        guard delimitedParts.allSatisfy({ !$0.suffix.isEmpty }) else {
            throw SecurityError("a claim in \(text) has no delimiter after it: add one, as in {team}/")
        }
    }

    /// The claims whose end must be recognizable, because more of the name follows. Otherwise the prefix of `bob`
    /// would cover the names of `bobby`.
    private var delimitedParts: ArraySlice<(claim: String, suffix: String)> {
        parts.dropLast(example.isForPrefix ? 0 : 1)
    }

    /// The bytes that end the values of claims.
    var delimiters: [(claim: String, byte: UInt8)] {
        delimitedParts.compactMap { part in part.suffix.utf8.first.map { (part.claim, $0) } }
    }

    /// Nil if a claim has no usable value, or the result is not a valid name.
    func scope(_ value: (_ claim: String) -> String?) -> Scope? {
        var text = start
        for (claim, suffix) in parts {
            guard let value = value(claim) else { return nil }
            text += value + suffix
        }
        return Scope(text)
    }
}
