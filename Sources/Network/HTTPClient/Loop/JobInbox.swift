import Synchronization
import TandemHTTPTransport
import TandemThreads

/// A request on its way to the client's thread.
final class Job: Sendable {
    let id: UInt64
    let request: HTTPClientRequest
    let deadline: ContinuousClock.Instant
    let completion: @Sendable (Result<HTTPClientResponse, HTTPClientError>) -> Void

    init(id: UInt64, request: HTTPClientRequest, completion: @escaping HTTPClient.Completion) {
        self.id = id
        self.request = request
        deadline = .now + request.timeout
        self.completion = completion
    }
}

/// Commands from any thread for the client's thread.
final class JobInbox: Sendable, Wakeable {
    enum Command: Sendable {
        case start(Job)
        case cancel(id: UInt64)
        case resume(id: UInt64)
    }

    /// Why a job was rejected.
    enum Refusal {
        case closed
        case overloaded
    }

    private struct State {
        var commands: [Command] = []
        /// The number of accepted jobs that have not completed.
        var unsettled = 0
        /// Whether the thread is asleep or about to sleep, so that the next command must wake it. While the thread is
        /// awake, a command needs no system call.
        var isAsleep = false
        var isClosing = false

        /// Returns whether the thread must be woken.
        mutating func add(_ command: Command) -> Bool {
            commands.append(command)
            return isAsleep
        }
    }

    private let state = Mutex(State())
    private let unsettledMax: Int
    let wake: CurlWake

    init(unsettledMax: Int, wake: CurlWake) {
        precondition(unsettledMax > 0, "pendingMax must be positive, is \(unsettledMax)")
        self.unsettledMax = unsettledMax
        self.wake = wake
    }

    func start(_ job: Job) -> Refusal? {
        var wakes = false
        let refusal: Refusal? = state.withLock { state in
            if state.isClosing { return .closed }
            if state.unsettled >= unsettledMax { return .overloaded }
            state.unsettled += 1
            wakes = state.add(.start(job))
            return nil
        }
        if wakes { WakeBatch.wake(self) }
        return refusal
    }

    func cancel(_ id: UInt64) { send(.cancel(id: id)) }

    func resume(_ id: UInt64) { send(.resume(id: id)) }

    private func send(_ command: Command) {
        let wakes = state.withLock { state in state.isClosing ? false : state.add(command) }
        if wakes { WakeBatch.wake(self) }
    }

    func wakeReceiver() {
        let wasAsleep = state.withLock { state in
            defer { state.isAsleep = false }
            return state.isAsleep
        }
        if wasAsleep { wake.signal() }
    }

    func close() {
        state.withLock { state in
            state.isClosing = true
            state.isAsleep = false
        }
        wake.signal()
    }

    /// Fails every job of a client that could not start because it ran out of memory or descriptors.
    func closeAndFailAll() {
        close()
        var commands: [Command] = []
        _ = take(into: &commands)
        for case .start(let job) in commands {
            let message = "the HTTP client could not start: too many open files, or no memory"
            settle()
            job.completion(.failure(HTTPClientError(.closed, message, mayHaveBeenReceived: false)))
        }
    }

    /// Records that a job's completion is about to be called.
    func settle() {
        state.withLock { $0.unsettled -= 1 }
    }

    /// Moves all commands, in order, into `commands`, which must be empty. Returns false if the inbox is closed and the
    /// thread must exit.
    func take(into commands: inout [Command]) -> Bool {
        state.withLock { state in
            state.isAsleep = false
            swap(&state.commands, &commands)
            return !state.isClosing
        }
    }

    /// Marks the thread as awake, so that requests from its own completions need no wake-up system call.
    func didWake() { state.withLock { $0.isAsleep = false } }

    /// Returns false if a command has arrived, so that the thread must not sleep.
    func prepareToSleep() -> Bool {
        state.withLock { state in
            state.isAsleep = state.commands.isEmpty && !state.isClosing
            return state.isAsleep
        }
    }
}
