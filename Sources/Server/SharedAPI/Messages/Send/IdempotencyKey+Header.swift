import HTTPTypes
package import TandemBroker
package import TandemHTTPServer

extension IdempotencyKey {
    /// Parses the `Idempotency-Key` header, either quoted (RFC 8941 §3.3.3) or unquoted.
    ///
    /// - Returns: nil if there is none.
    package static func read(from request: Request, scope: String) throws(Problem) -> IdempotencyKey? {
        guard let field = request.header(.idempotencyKey) else { return nil }
        guard !field.contains(", ") || request.headers[fields: .idempotencyKey].count == 1 else {
            throw Problem(.invalidKey, "The request must have only one Idempotency-Key.")
        }
        guard let key = IdempotencyKey(unquoted(field), scope: scope) else {
            throw Problem(
                .invalidKey,
                "Idempotency-Key must be 1 to \(bytesMax) printable ASCII characters, optionally quoted."
            )
        }
        return key
    }

    /// The messages' own keys, in their order.
    static func read(from body: MessageBody, scope: String) throws(Problem) -> [IdempotencyKey] {
        try body.keys.map { text throws(Problem) in
            guard let key = IdempotencyKey(text, scope: scope) else { throw .invalidField("key", "is invalid") }
            return key
        }
    }

    private static func unquoted(_ field: String) -> String {
        guard field.utf8.count >= 2, field.hasPrefix("\""), field.hasSuffix("\"") else { return field }
        return String(field.dropFirst().dropLast()).replacing("\\\"", with: "\"").replacing("\\\\", with: "\\")
    }
}
