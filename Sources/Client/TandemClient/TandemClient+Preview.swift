package import HTTPTypes
import TandemCoding

/// A request that changes something.
package struct PlannedWrite: Sendable {
    private let method: HTTPRequest.Method
    private let path: String
    private let body: [UInt8]
    /// In an atomic list, the definition that must still hold, in JSON.
    package var expected: [UInt8]?

    /// - Parameter name: is encoded, and added to the path as its last segment.
    package init(_ method: HTTPRequest.Method, _ path: String, name: String? = nil, body: [UInt8]) {
        self.method = method
        self.path = name.map { "\(path)/\($0.asPathSegment)" } ?? path
        self.body = body
    }

    package var isRemoval: Bool { method == .delete }

    /// Whether its path names this queue.
    package func addresses(queue: String) -> Bool {
        let own = "/consumers/\(queue.asPathSegment)"
        return path == own || path.hasPrefix("\(own)?") || path.hasPrefix("\(own)/")
    }

    fileprivate var json: [UInt8] {
        var json = Array(#"{"method":"\#(method.rawValue)","path":"#.utf8)
        json.append(json: path)
        if !body.isEmpty { json += Array(#","body":"#.utf8) + body }
        if let expected { json += Array(#","expected":"#.utf8) + expected }
        return json + "}".utf8
    }
}

/// Examines each write of a client before it is sent. An error cancels the write.
package protocol WriteCheck: Sendable {
    /// Returns whether a user has confirmed that the write may skip jobs.
    func check(_ write: PlannedWrite, using client: TandemClient) async throws(TandemError) -> Bool
}

extension TandemClient {
    /// Counts what these writes would do to messages, and changes nothing.
    ///
    /// - Parameter wait: how long the cluster may keep counting while it has found no effect.
    package func preview(_ writes: [PlannedWrite], isAtomic: Bool = false, wait: Duration = .zero)
        async throws(TandemError) -> SetupPreview
    {
        var call = Call(.post, "/preview", isWrite: false)
        call.body = Self.body(of: writes, adding: isAtomic ? #","atomic":true"# : "")
        call.query(wait: wait)
        return try await result(of: call)
    }

    /// Makes all of these writes or none. Returns the queues that drain instead of being removed.
    package func commit(_ writes: [PlannedWrite]) async throws(TandemError) -> [String] {
        struct Response: Decodable { let draining: [String] }
        var call = Call(.post, "/changes", isWrite: true)
        call.body = Self.body(of: writes)
        call.isIdempotent = true
        return try await (result(of: call) as Response).draining
    }

    /// Whether the queue's size limit has no space for another job, at the primary's latest measurement.
    package func isFull(queue: String) async throws(TandemError) -> Bool {
        struct Activity: Decodable { let full: Bool? }
        let call = Call(.get, "/consumers/\(queue.asPathSegment)/activity", isWrite: false)
        return try await (result(of: call) as Activity).full == true
    }

    private static func body(of writes: [PlannedWrite], adding members: String = "") -> [UInt8] {
        var body = Array(#"{"changes":["#.utf8)
        body += writes.map(\.json).joined(separator: ",".utf8)
        return body + "]\(members)}".utf8
    }
}
