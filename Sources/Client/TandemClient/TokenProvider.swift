import Synchronization

/// Supplies a client with short-lived tokens.
///
/// ```swift
/// configuration.tokenProvider = TokenProvider { try await accounts.tandemToken() }
/// ```
///
/// The client fetches a token before its first call, and again when it gets a 401 or lacks a scope. It then
/// repeats the request once. Concurrent calls share one fetch. All tokens must have the same issuer and subject,
/// because idempotency keys are scoped to them.
///
/// The provider keeps its token until the cluster rejects it. After a logout, create a new provider and client.
public final class TokenProvider: Hashable, Sendable {
    private typealias Outcome = Result<String, TandemError>

    private struct State {
        var token: String?
        /// Identifies the current fetch, so that the late result of an earlier one is ignored.
        var round = 0
        var backoff = TokenBackoff()
        var tasks: [Task<Void, Never>] = []
        var waiters: [AsyncStream<Outcome>.Continuation] = []
    }

    private let fetch: @Sendable () async throws -> String
    private let state = Mutex(State())

    /// Creates a provider. If `fetch` throws or exceeds the call's timeout, the call fails with `.unavailable`.
    /// Workers and subscriptions try again, after pauses that grow to about 5 seconds. To end them too, as after a
    /// logout, throw a `TandemError` with the code `.rejected`.
    public init(_ fetch: @escaping @Sendable () async throws -> String) { self.fetch = fetch }

    /// Providers compare by identity.
    public static func == (left: TokenProvider, right: TokenProvider) -> Bool { left === right }

    /// Hashes the provider's identity.
    public func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }

    /// Discards a rejected token, unless another call has already replaced it.
    func discard(_ token: String) {
        state.withLock { if $0.token == token { $0.token = nil } }
    }

    func token(before deadline: ContinuousClock.Instant) async throws(TandemError) -> String {
        if let token = state.withLock({ $0.token }) { return token }
        let (outcomes, waiter) = AsyncStream.makeStream(of: Outcome.self)
        let fetchedMeanwhile = state.withLock { state -> String? in
            if let token = state.token { return token }
            state.waiters.append(waiter)
            if state.tasks.isEmpty { state.tasks = start(state.round, before: deadline) }
            return nil
        }
        if let fetchedMeanwhile { return fetchedMeanwhile }
        for await outcome in outcomes { return try outcome.get() }
        throw TandemError(.cancelled, "the task was cancelled while waiting for a token")
    }

    /// Waits until a failed fetch may be retried, another call has fetched a token, or the task is cancelled.
    func waitForBackoff(until limit: ContinuousClock.Instant? = nil) async {
        while let end = state.withLock({ $0.backoff.end }) {
            let remaining = min(end, limit ?? end) - .now
            guard remaining > .zero else { return }
            guard (try? await Task.sleep(for: min(remaining, CallPlan.lastPause))) != nil else { return }
        }
    }

    /// The tasks are unstructured, so the deadline holds even if `fetch` ignores cancellation.
    ///
    /// A worker's handlers can occupy every thread of the shared pool, and `fetch` may block too. Each task therefore
    /// has its own executor.
    private func start(_ round: Int, before deadline: ContinuousClock.Instant) -> [Task<Void, Never>] {
        let work = WorkerExecutor().start { [self] in
            do {
                finish(round, .success(try await fetch()))
            } catch let error as TandemError where error.code == .rejected {
                finish(round, .failure(error))
            } catch {
                finish(round, .failure(TandemError(tokenFailure: "failed to get a token: \(error)")))
            }
        }
        let timer = WorkerExecutor().start(after: deadline - .now) { [self] in
            finish(round, .failure(TandemError(tokenFailure: "timed out waiting for the token provider")))
        }
        return [work, timer]
    }

    private func finish(_ round: Int, _ outcome: Outcome) {
        let finished = state.withLock { state in
            guard state.round == round else { return State() }
            var next = State(token: try? outcome.get(), round: round + 1)
            if case .failure(let error) = outcome, error.hints.isTokenFailure {
                next.backoff = state.backoff
                next.backoff.recordFailure(at: .now)
            }
            defer { state = next }
            return state
        }
        for task in finished.tasks { task.cancel() }
        for waiter in finished.waiters { waiter.yield(outcome) }
    }
}
