import HTTPTypes
import Logging
public import Messaging

extension TandemConsumer {
    /// What has become of one message.
    public struct Job: Hashable, Codable, Sendable {
        /// The stages of a message.
        public enum State: String, Codable, Sendable {
            /// No worker has leased it yet.
            case unread
            /// A worker holds it.
            case leased
            /// It waits for a retry.
            case waiting
            /// It is a dead letter.
            case dead
            /// It became a dead letter, and was sent to `deadTo`.
            case moved
            /// The consumer no longer needs it. `outcome` tells whether it succeeded.
            case done

            /// Whether the message gets no further attempt without a redrive or a seek.
            public var isFinal: Bool { [.dead, .moved, .done].contains(self) }
        }

        /// The id of the job's current message, which can be later than the id that its sender got.
        public let id: UInt64
        /// The current state.
        public let state: State
        /// The number of attempts so far, if it is known.
        public let attempt: Int?
        /// The end of the lease or the backoff.
        public let until: Timestamp?
        /// Why the last attempt failed, if it is known.
        public let reason: String?
        /// Whether that attempt ended because its lease ran out. Nil if no failure is known.
        public let leaseExpired: Bool?
        /// The detail of that failure, such as a backtrace.
        public let detail: String?
        /// How a finished job ended: `acked`, the name of one of the `Totals`, or `unknown`.
        public let outcome: String?
        /// When the job became a dead letter, if it is known.
        public let deadSince: Timestamp?
        /// When the latest attempt of an open job began.
        public let started: Timestamp?
        /// The worker of that attempt, if it gave its name.
        public let worker: String?
        /// What an unread job waits for, such as `pause`, `group` or `worker`. Later versions may add causes.
        public let waitsFor: String?
        /// The job that holds up this one's group.
        public let blockedBy: UInt64?
        /// When a scheduled job enters the queue.
        public let due: Timestamp?
        /// True if another queue with `keep` or `removeHandled` has not handled the message, and otherwise nil.
        public let shared: Bool?
        /// The message's recipient, if the job is `shared`.
        public let recipient: String?
        /// The message, if it is still stored.
        public let message: Message?
    }

    /// Selects open messages. A message must meet every condition that is set.
    public struct Search: Hashable, Sendable {
        /// The message's group.
        public var group: String?
        /// Text in the reason of the last failure, in upper or lower case.
        public var reason: String?
        /// The message's state.
        public var state: OpenMessage.State?

        /// Creates a search. Without arguments, it matches every message.
        public init(group: String? = nil, reason: String? = nil) {
            self.group = group
            self.reason = reason
        }

        /// Creates a search for the messages in one state.
        public init(state: OpenMessage.State?, group: String? = nil, reason: String? = nil) {
            self.init(group: group, reason: reason)
            self.state = state
        }
    }

    /// Returns the state of a message, as soon as it is final or `wait` has passed.
    ///
    /// ```swift
    /// let job = try await orders.job(id: sent.id, wait: .seconds(20))
    /// if job.state == .dead { print(job.reason ?? "") }
    /// ```
    ///
    /// - Throws: `.rejected` if no message has this id, or if it is not for this consumer.
    public func job(id: UInt64, wait: Duration = .zero) async throws(TandemError) -> Job {
        let deadline = ContinuousClock.now + wait
        let call = Call(.get, path + "/messages/\(id)", isWrite: false)
        let fetch: TandemClient.Fetch<Job> = { call throws(TandemError) in
            try await client.resultWithMessages(of: call)
        }
        while true {
            let job = try await client.longPoll(call, wait: deadline - .now, isFinal: \.state.isFinal, fetch: fetch)
            if job.state.isFinal || deadline <= .now { return job }
            // A node limits each wait, and ends it at once while it shuts down.
            try await client.sleep(CallPlan.firstPause, because: "message \(id) is \(job.state.rawValue)")
        }
    }

    /// Lists the leased, waiting and dead messages in id order, or only those in one state.
    public func openMessages(_ state: OpenMessage.State? = nil) -> AsyncThrowingStream<OpenMessage, any Error> {
        openMessages(state, matching: Search())
    }

    /// Like `openMessages(_:)`, but lists only the messages that match a search. It logs a warning if older dead
    /// letters can't be searched, because they have lost their reason.
    public func openMessages(
        _ state: OpenMessage.State? = nil,
        matching search: Search
    ) -> AsyncThrowingStream<OpenMessage, any Error> {
        openMessages(state, matching: search) { [name] count in
            let metadata: Logger.Metadata = ["tandem.queue": "\(name)", "tandem.count": "\(count)"]
            Logger(label: "tandem.queue").warning("Older dead letters have lost their reason", metadata: metadata)
        }
    }

    /// - Parameter onUnsearched: gets the number of dead letters that have lost their reason, if there are any.
    package func openMessages(
        _ state: OpenMessage.State?,
        matching search: Search,
        onUnsearched: @escaping @Sendable (Int) -> Void
    ) -> AsyncThrowingStream<OpenMessage, any Error> {
        var call = Call(.get, path + "/open", isWrite: false)
        call.query("state", (state ?? search.state)?.rawValue)
        call.query("group", search.group)
        call.query("reason", search.reason)
        return client.items(call) { page in if let count = page.withoutReason { onUnsearched(count) } }
    }

    /// Turns jobs that run or wait for a retry into dead letters. Their workers stop them at the next extension.
    /// ``TandemJobHandle/cancel(reason:)`` also cancels a job that has not started.
    ///
    /// - Returns: The number of jobs that were cancelled.
    @discardableResult
    public func cancel(ids: [UInt64], reason: String? = nil) async throws(TandemError) -> Int {
        struct Body: Encodable {
            var ids: [UInt64]
            var reason: String?
        }
        struct Response: Decodable { let count: Int }
        if ids.isEmpty { return 0 }
        let call = try write(.post, "/cancel", Body(ids: ids, reason: reason), isIdempotent: false)
        return try await (client.result(of: call) as Response).count
    }

    /// Like `cancel(ids:reason:)`, for the jobs that match a search. Its state must be `leased` or `waiting`.
    @discardableResult
    public func cancel(matching search: Search) async throws(TandemError) -> Int {
        struct Response: Decodable { let count: Int }
        let body = ["state": search.state?.rawValue, "group": search.group, "reason": search.reason]
        let call = try write(.post, "/cancel", body.compactMapValues { $0 }, isIdempotent: false)
        return try await (client.result(of: call) as Response).count
    }

    /// Retries the dead letters with these ids, or all of them. With `discard`, marks them as handled instead.
    ///
    /// - Returns: The number of dead letters affected.
    @discardableResult
    public func redrive(ids: [UInt64]? = nil, discard: Bool = false) async throws(TandemError) -> Int {
        try await redrive(ids: ids, matching: Search(), discard: discard, moved: false)
    }

    /// Sends the dead letters that this consumer moved to `deadTo` back to their original recipients, as new messages.
    /// With `discard`, deletes them instead. The cluster refuses to send one that another queue would run too.
    ///
    /// `ids` has the IDs of the copies in `deadTo`; nil for all.
    /// - Returns: The number of dead letters affected.
    @discardableResult
    public func redriveMoved(ids: [UInt64]? = nil, discard: Bool = false) async throws(TandemError) -> Int {
        try await redrive(ids: ids, matching: Search(), discard: discard, moved: true)
    }

    /// Like `redriveMoved(ids:discard:)` for the dead letters that match a search. With `toAll`, it also sends those
    /// that other queues would run too.
    @discardableResult
    public func redriveMoved(ids: [UInt64]? = nil, matching search: Search = Search(), toAll: Bool)
        async throws(TandemError) -> Int
    {
        try await redriveResult(ids: ids, matching: search, discard: false, moved: true, toAll: toAll).count
    }

    /// Like `redrive(ids:discard:)`, or with `moved` like `redriveMoved(ids:discard:)`, but only for the dead letters
    /// that match a search. With the state `waiting`, it ends the backoff of jobs instead. A reason selects only among
    /// the latest 1,000 dead letters, because the older ones have lost theirs. If there are any, it then throws
    /// `.incomplete`.
    ///
    /// ```swift
    /// try await orders.redrive(matching: .init(reason: "timeout"))
    /// ```
    @discardableResult
    public func redrive(
        ids: [UInt64]? = nil,
        matching search: Search,
        discard: Bool = false,
        moved: Bool = false
    ) async throws(TandemError) -> Int {
        let result = try await redriveResult(ids: ids, matching: search, discard: discard, moved: moved)
        guard let left = result.withoutReason, left > 0 else { return result.count }
        let cause = "\(left) older dead letters stay dead, because the queue has forgotten their reasons"
        throw TandemError(.incomplete, "\(result.count) matched, but \(cause); omit the reason, or give their ids")
    }

    package struct RedriveResult: Decodable, Sendable {
        package var count = 0
        /// The dead letters that a search by reason could not check.
        package var withoutReason: Int?
    }

    package func redriveResult(ids: [UInt64]?, matching search: Search, discard: Bool, moved: Bool, toAll: Bool = false)
        async throws(TandemError) -> RedriveResult
    {
        struct Body: Encodable {
            var ids: [UInt64]?
            var state: String?
            var group: String?
            var reason: String?
            var discard: Bool
            var moved: Bool
            var toAll: Bool
        }
        if ids == [] { return RedriveResult() }
        let body = Body(
            ids: ids,
            state: search.state == .dead ? nil : search.state?.rawValue,
            group: search.group,
            reason: search.reason,
            discard: discard,
            moved: moved,
            toAll: toAll
        )
        return try await client.result(of: write(.post, "/redrive", body, isIdempotent: false))
    }
}
