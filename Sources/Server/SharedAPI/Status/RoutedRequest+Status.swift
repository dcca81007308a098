package import TandemAPI

extension RoutedRequest {
    /// Responds to `GET /status`. The verdict comes first, where a person who reads the JSON sees it.
    package func respond(_ verdict: HealthVerdict, details: some Encodable) throws(Problem) {
        let isPretty = try query.flag("pretty")
        let closing = isPretty ? "\n}" : "}"
        var body = JSONText.bytes(of: verdict, isPretty: isPretty)
        body.removeLast(closing.utf8.count)
        body += ",".utf8
        body += JSONText.bytes(of: details, isPretty: isPretty).dropFirst()
        if isPretty { body += "\n".utf8 }
        exchange.respond(.json(text: body))
    }
}
