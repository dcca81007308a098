import TandemHTTPTransport
import TandemThreads

/// The loop of a client's thread: takes requests from the inbox, lets libcurl transfer them, and calls completions.
struct ClientLoop {
    private let inbox: JobInbox
    private let engine: CurlEngine
    private var dialer: TLSDialer?
    private var queues: HostQueues
    private var transfers: [UInt64: HTTPTransfer] = [:]
    /// When to check the deadlines next. It is a lower bound, so extending a deadline needs no rescheduling.
    private var nextSweep: ContinuousClock.Instant?
    private var commands: [JobInbox.Command] = []
    private let wakes: WakeBatch

    /// The most transfers per origin in their grace period. It bounds the connections to a server that hangs.
    private static let overdueMax = 4

    init(
        inbox: JobInbox,
        engine: CurlEngine,
        connectionsPerHostMax: Int,
        tls: (any HTTPClientTLSSource)?,
        wakes: WakeBatch
    ) {
        self.wakes = wakes
        dialer = tls.map(TLSDialer.init)
        self.inbox = inbox
        self.engine = engine
        queues = HostQueues(connectionsMax: connectionsPerHostMax)
    }

    /// Returns once the inbox was closed and every request is settled.
    mutating func run() {
        while inbox.take(into: &commands) {
            processCommands()
            engine.runTimers()
            settleFinished()
            sweepIfDue()
            engine.wait(inbox.prepareToSleep() ? untilNextSweep : .zero)
            inbox.didWake()
            wakes.collect { settleFinished() }
        }
        processCommands()
        // Fail queued requests first, so that none of them starts on a freed connection.
        for transfer in transfers.values.filter(\.isWaiting) + transfers.values.filter({ !$0.isWaiting }) {
            giveUp(transfer, .closed, "the client was closed")
        }
    }

    private var untilNextSweep: Duration? {
        nextSweep.map { max(.zero, ContinuousClock.now.duration(to: $0)) }
    }

    private mutating func processCommands() {
        for command in commands {
            switch command {
            case .start(let job): startOrQueue(job)
            case .cancel(let id):
                if let transfer = transfers[id] { giveUp(transfer, .cancelled, "cancelled by the caller") }
            case .resume(let id):
                guard let transfer = transfers[id], case .running(let handle) = transfer.phase else { continue }
                transfer.progress()
                handle.resume()
            }
        }
        commands.removeAll(keepingCapacity: true)
    }

    private mutating func startOrQueue(_ job: Job) {
        guard let origin = job.request.origin else {
            var error = HTTPClientError(.invalidURL, "not an absolute http or https URL", mayHaveBeenReceived: false)
            error.message = "\(job.request.url) is \(error.cause)"
            return complete(job, .failure(error))
        }
        let transfer = HTTPTransfer(job: job, origin: origin, call: HTTPClientCall(id: job.id, inbox: inbox), now: .now)
        transfers[job.id] = transfer
        if transfer.bypassesQueue || queues.takeSlot(job.id, to: origin) { start(transfer) } else { watch(transfer) }
    }

    private mutating func start(_ transfer: HTTPTransfer) {
        transfer.progress()
        transfer.destination = dialer?.destination(of: transfer.request)
        guard engine.start(transfer) else {
            let error = HTTPClientError(.couldNotConnect, "out of memory", mayHaveBeenReceived: false)
            return finish(transfer, .failure(error))
        }
        watch(transfer)
    }

    private mutating func watch(_ transfer: HTTPTransfer) {
        let due = transfer.nextCheck
        nextSweep = min(nextSweep ?? due, due)
    }

    private mutating func settleFinished() {
        while let (transfer, result) = engine.nextFinished() {
            if dialer?.retries(transfer, after: result) == true { start(transfer) } else { finish(transfer, result) }
        }
    }

    /// Ends a transfer that has a connection, or was about to get one.
    private mutating func finish(_ transfer: HTTPTransfer, _ result: Result<HTTPClientResponse, HTTPClientError>) {
        transfers[transfer.job.id] = nil
        if let buffer = transfer.buffer {
            buffer.end()
        } else if transfer.graceEnd != nil {
            if case .success(let response) = result { transfer.request.onLateResponse?(response) }
        } else {
            complete(transfer.job, transfer.partialResponse.map { .success($0) } ?? result)
        }
        guard !transfer.bypassesQueue, let next = queues.release(transfer.origin) else { return }
        guard let waiting = transfers[next] else { preconditionFailure("request \(next) waits but is unknown") }
        start(waiting)
    }

    private mutating func giveUp(_ transfer: HTTPTransfer, _ code: HTTPClientError.Code, _ reason: String) {
        var error = HTTPClientError(code, cause: reason, of: transfer.request, mayHaveBeenReceived: false)
        switch transfer.phase {
        case .running(let handle):
            error.mayHaveBeenReceived = engine.abandon(handle)
            finish(transfer, .failure(error))
        case .waiting:
            queues.withdraw(transfer.job.id, from: transfer.origin)
            transfers[transfer.job.id] = nil
            complete(transfer.job, .failure(error))
        }
    }

    private func complete(_ job: Job, _ result: Result<HTTPClientResponse, HTTPClientError>) {
        inbox.settle()
        job.completion(result)
    }

    private mutating func sweepIfDue() {
        guard let due = nextSweep else { return }
        let now = ContinuousClock.now
        guard due <= now else { return }
        for transfer in transfers.values.filter({ $0.deadline <= now }) { expire(transfer, now: now) }
        nextSweep = transfers.values.lazy.map(\.nextCheck).min()
    }

    private mutating func expire(_ transfer: HTTPTransfer, now: ContinuousClock.Instant) {
        let reason = transfer.job.deadline <= now ? "request timed out" : "idle timeout exceeded"
        guard case .running(let handle) = transfer.phase, transfer.graceEnd == nil else {
            return giveUp(transfer, .timedOut, reason)
        }
        let request = transfer.request
        let grace = request.gracePeriod.flatMap { hasGrace(for: transfer.origin) ? $0 : nil }
        // A firewall that has forgotten this connection has probably forgotten the idle ones too, and each of them
        // would cost another timeout. Only a brief timeout costs less than the handshakes that replace them.
        let isSilent = handle.hasSent && transfer.partialResponse == nil
        let isBrief = grace != nil && (request.stallTimeout ?? request.timeout) < .seconds(1)
        if isSilent, !isBrief { engine.endIdleConnections(like: transfer) }
        guard let grace else { return giveUp(transfer, .timedOut, reason) }
        transfer.graceEnd = now + grace
        let error = HTTPClientError(.timedOut, cause: reason, of: request, mayHaveBeenReceived: true)
        complete(transfer.job, .failure(error))
    }

    private func hasGrace(for origin: Substring) -> Bool {
        transfers.values.count { $0.graceEnd != nil && $0.origin == origin } < Self.overdueMax
    }
}
