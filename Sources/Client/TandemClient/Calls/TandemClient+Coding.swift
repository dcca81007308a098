import HTTPTypes
import TandemHTTPTransport

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension TandemClient {
    static func encode(_ value: some Encodable) throws(TandemError) -> [UInt8] {
        do {
            return Array(try JSONEncoder().encode(value))
        } catch {
            throw TandemError(.rejected, "failed to encode the request as JSON: \(error)")
        }
    }

    /// Performs a call and decodes its response.
    func result<Value: Decodable>(of call: Call, as type: Value.Type = Value.self) async throws(TandemError) -> Value {
        try Self.decode(type, from: try await perform(call), of: call)
    }

    /// Performs a write that has a JSON body and no idempotency key.
    func write<Value: Decodable>(
        _ method: HTTPRequest.Method,
        _ path: String,
        _ body: some Encodable,
        as type: Value.Type
    ) async throws(TandemError) -> Value {
        var call = Call(method, path, isWrite: true)
        call.body = try Self.encode(body)
        return try await result(of: call)
    }

    /// Decodes the body of a successful response.
    static func decode<Value: Decodable>(
        _ type: Value.Type,
        from response: HTTPClientResponse,
        of call: Call
    ) throws(TandemError) -> Value {
        do {
            return try JSONDecoder().decode(type, from: Data(response.body))
        } catch {
            throw TandemError(unexpectedResponseTo: call)
        }
    }
}
