import HTTPTypes

/// A named resource that can be paused.
protocol Pausable: Codable {
    /// The path of the collection, with a final slash.
    static var collection: String { get }
    var name: String { get }
    var paused: Bool { get }
    func encodeWithoutPause(to encoder: any Encoder) throws
}

extension Pausable {
    static func call(_ method: HTTPRequest.Method, _ name: String, body: (any Encodable)? = nil) throws(TandemError)
        -> Call
    {
        var call = Call(method, collection + name.asPathSegment, isWrite: method != .get)
        call.isIdempotent = true
        if let body { call.body = try TandemClient.encode(body) }
        return call
    }
}

/// The body of a write. It omits a rule's state, which only the cluster sets, and a false `paused`, so that a
/// program's launch ends no pause.
private struct Definition<Resource: Pausable>: Encodable {
    let resource: Resource

    private enum CodingKeys: CodingKey { case paused }

    func encode(to encoder: any Encoder) throws {
        try resource.encodeWithoutPause(to: encoder)
        var values = encoder.container(keyedBy: CodingKeys.self)
        if resource.paused { try values.encode(true, forKey: .paused) }
    }
}

extension TandemClient {
    func setPaused<Resource: Pausable>(_ paused: Bool, of name: String) async throws(TandemError) -> Resource {
        try await resultWithMessages(of: Resource.call(.patch, name, body: ["paused": paused]))
    }

    /// Creates or replaces a resource. One that is paused stays paused.
    func replace<Resource: Pausable>(_ resource: Resource) async throws(TandemError) -> Resource {
        try await resultWithMessages(of: Resource.call(.put, resource.name, body: Definition(resource: resource)))
    }

    /// Returns nil if the resource exists.
    func create<Resource: Pausable>(_ resource: Resource) async throws(TandemError) -> Resource? {
        var call = try Resource.call(.put, resource.name, body: Definition(resource: resource))
        call.onlyCreates = true
        do throws(TandemError) {
            return try await resultWithMessages(of: call) as Resource
        } catch {
            guard error.problem?.name == "precondition-failed" else { throw error }
            return nil
        }
    }
}
