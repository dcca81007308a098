package import TandemConsumers
package import TandemHTTPServer
import TandemMessageQueries
import TandemSharedAPI
import TandemThreads

/// The steps as `async` functions, for every route but sends, leases and acks, which can't afford a task.
extension ConsumerAttempt {
    /// Stops a multi-step request after its deadline, because the client has already been told to retry.
    func requireTimeLeft() throws(Problem) { if pending.answerBy <= .now { throw .timedOut } }

    /// Begins the request again if another one has outdated its snapshot. Throws any other error.
    func retry(ifOutdated error: ConsumerError) throws(Problem) {
        guard error == .outdatedRead else { throw Problem(error) }
        try requireTimeLeft()
        pending.attempt(pending)
    }

    /// The consumer state after a read barrier.
    package func snapshot() async throws -> ConsumerSnapshot { try await awaiting { read($0) } }

    /// The state that this node has applied.
    func staleSnapshot() async throws -> ConsumerSnapshot { try await awaiting { readStale($0) } }

    /// Like `snapshot`, for a request that also needs what only the primary has.
    package func snapshotOnPrimary() async throws -> ConsumerSnapshot {
        if !isStale { try await requirePrimary() }
        return try await snapshot()
    }

    @discardableResult
    package func commit(
        _ request: ConsumerRequest,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) }
    ) async throws -> (result: ConsumerResult, copies: Int) {
        try await awaiting { done in perform(request, then: { done((result: $0, copies: $1)) }, otherwise: recover) }
    }

    package func commit<Value>(
        _ request: TypedRequest<Value>,
        otherwise recover: @escaping @Sendable (ConsumerError) throws -> Void = { throw Problem($0) }
    ) async throws -> (value: Value, copies: Int) {
        let (result, copies) = try await commit(request.untyped, otherwise: recover)
        return (try request.value(of: result), copies)
    }

    /// Waits until the memory budget has space for a response.
    package func reserve(responseBytes bytes: Int = MessageQuery.usualBytesMax) async throws -> MemoryReservation {
        let (memory, timeout) = (node.configuration.server.memory, (pending.answerBy - .now) / 2)
        let reservation = await memory.reserve(bytes, for: .responses, share: caller.memoryShare, orWait: timeout)
        guard let reservation else { throw Problem(Refusal.overloaded) }
        return reservation
    }

}
