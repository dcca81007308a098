import HTTPTypes

/// A named resource that can be paused.
protocol Pausable: Codable {
    /// The path of the collection, with a final slash.
    static var collection: String { get }
    /// The name of the problem that says that the resource does not exist.
    static var missingProblem: String { get }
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

/// The body of a write. It omits a rule's state, which only the cluster sets.
private struct Definition<Resource: Pausable>: Encodable {
    let resource: Resource
    var paused: Bool?

    private enum CodingKeys: CodingKey { case paused }

    func encode(to encoder: any Encoder) throws {
        try resource.encodeWithoutPause(to: encoder)
        var values = encoder.container(keyedBy: CodingKeys.self)
        try values.encodeIfPresent(paused, forKey: .paused)
    }
}

extension TandemClient {
    func setPaused<Resource: Pausable>(_ paused: Bool, of name: String) async throws(TandemError) -> Resource {
        try await resultWithMessages(of: Resource.call(.patch, name, body: ["paused": paused]))
    }

    func replace<Resource: Pausable>(_ resource: Resource) async throws(TandemError) -> Resource {
        let body = Definition(resource: resource, paused: resource.paused)
        return try await resultWithMessages(of: Resource.call(.put, resource.name, body: body))
    }

    /// Creates or replaces a resource. One that is paused stays paused.
    func replaceKeepingPause<Resource: Pausable>(_ new: Resource) async throws(TandemError) -> Resource {
        guard !new.paused else { return try await replace(new) }
        do throws(TandemError) {
            return try await resultWithMessages(of: Resource.call(.patch, new.name, body: Definition(resource: new)))
        } catch {
            guard error.problem?.name == Resource.missingProblem else { throw error }
        }
        return try await replace(new)
    }
}
