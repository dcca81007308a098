/// Finds the subcommand or option that a user meant by an unknown one.
enum Suggestion {
    /// The words of other servers and of the HTTP API, each with the names that it can stand for.
    private static let synonyms: [String: [String]] = [
        "start": ["serve"], "run": ["serve"],
        "port": ["listen", "url"], "bind": ["listen"],
        "role": ["voter"], "primary": ["voter"], "backup": ["voter"], "peer": ["voter"], "peers": ["voter"],
        "sender": ["from"], "recipient": ["to"],
    ]

    /// A synonym among `names`, or else the most similar name, if it is similar enough.
    static func name(for word: String, among names: [String]) -> String? {
        if let synonym = synonyms[word]?.first(where: { names.contains($0) }) { return synonym }
        let distances = names.map { (name: $0, distance: $0.difference(from: word).count) }
        return distances.filter { $0.distance < min(4, word.count) }.min { $0.distance < $1.distance }?.name
    }
}
