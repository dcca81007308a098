import TandemHTTPServer

/// The `content` parameter: how a response presents JSON content.
private enum ContentRendering: String, CaseIterable { case string, json }

extension Query {
    /// Whether the client wants JSON content as a value instead of a string.
    var embedsJSON: Bool {
        get throws(Problem) { try word("content") == ContentRendering.json }
    }
}

extension Request {
    /// `Query.embedsJSON` for a request that was already validated.
    var embedsJSON: Bool { query.contains { $0 == ("content", ContentRendering.json.rawValue) } }
}
