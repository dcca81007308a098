package import HTTPTypes
import TandemHTTPTransport

extension TandemClient {
    /// Performs a call that can safely be repeated, for callers that work on the API's JSON.
    ///
    /// - Parameter name: is encoded, and added to the path as its last segment.
    package func json(
        _ method: HTTPRequest.Method,
        _ path: String,
        name: String? = nil,
        query: KeyValuePairs<String, String> = [:],
        body: [UInt8] = []
    ) async throws(TandemError) -> [UInt8] {
        var call = Call(method, name.map { "\(path)/\($0.asPathSegment)" } ?? path, isWrite: method != .get)
        for (name, value) in query { call.query(name, value) }
        call.body = body
        call.isIdempotent = true
        return try await perform(call).body
    }
}
