import HTTPTypes

extension TandemClient {
    /// Returns the retention policy, as reported by the first node that responds.
    public func retention() async throws(TandemError) -> MessageRetention {
        try await result(of: Call(.get, "/retention", isWrite: false))
    }

    /// The policy to base a change on. A lagging node could return older, stricter limits, which would remove messages.
    package func latestRetention() async throws(TandemError) -> MessageRetention {
        var call = Call(.get, "/retention", isWrite: false)
        call.query("consistency", "linearizable")
        return try await result(of: call)
    }

    package func cleanups() async throws(TandemError) -> CleanupReport {
        try await result(of: Call(.get, "/retention/cleanups", isWrite: false))
    }

    /// Sets the retention policy. When any limit is exceeded, the cluster permanently deletes its oldest messages. The
    /// call works even if the disks are full. It replaces all limits, but only the options that are not nil.
    ///
    /// ```swift
    /// try await client.setRetention(MessageRetention(maxAge: .seconds(7 * 86_400), maxBytes: 20 << 30))
    /// ```
    ///
    /// - Throws: `.outcomeUnknown` if the change may have been applied. Any other code means that it was not.
    @discardableResult
    public func setRetention(_ retention: MessageRetention) async throws(TandemError) -> MessageRetention {
        try await write(.put, "/retention", retention, as: MessageRetention.self)
    }

    /// Changes the options of the retention policy that are not nil, and keeps its limits.
    ///
    /// ```swift
    /// try await client.setRetentionOptions(erasure: .within(.seconds(86_400)))
    /// ```
    @discardableResult
    public func setRetentionOptions(
        erasure: MessageRetention.Erasure? = nil,
        whenFull: MessageRetention.WhenFull? = nil,
        keep: MessageRetention.Keep? = nil
    ) async throws(TandemError) -> MessageRetention {
        struct Options: Encodable {
            let retention: MessageRetention

            func encode(to encoder: any Encoder) throws { try retention.encodeOptions(to: encoder) }
        }
        if erasure == nil, whenFull == nil, keep == nil { return try await latestRetention() }
        var retention = MessageRetention()
        retention.erasure = erasure
        retention.whenFull = whenFull
        retention.keep = keep
        return try await write(.put, "/retention", Options(retention: retention), as: MessageRetention.self)
    }

    /// Returns the retention rules in the order of their names. Pages are fetched on demand.
    ///
    /// - Parameter prefix: Returns only the rules whose names start with this text.
    public func retentionRules(prefix: String? = nil) -> AsyncThrowingStream<MessageRetention.Rule, any Error> {
        var call = Call(.get, "/retention/rules", isWrite: false)
        call.query("prefix", prefix)
        call.query("limit", 1000)
        return items(call)
    }

    /// Returns a retention rule.
    ///
    /// - Throws: `.rejected` with the problem `no-such-rule` if there is none.
    public func retentionRule(_ name: String) async throws(TandemError) -> MessageRetention.Rule {
        try await result(of: MessageRetention.Rule.call(.get, name))
    }

    /// Creates a retention rule, or replaces the one with its name. A paused rule stays paused: to resume it, use
    /// `setRetentionRule(_:paused:)`.
    ///
    /// ```swift
    /// try await client.setRetentionRule(.init(name: "jobs", scope: .prefix("jobs."), untilHandled: true))
    /// ```
    @discardableResult
    public func setRetentionRule(_ rule: MessageRetention.Rule) async throws(TandemError) -> MessageRetention.Rule {
        try await replace(rule)
    }

    /// The same as `setRetentionRule(_:)`.
    @discardableResult
    public func setRetentionRule(keepingPause rule: MessageRetention.Rule) async throws(TandemError)
        -> MessageRetention.Rule
    {
        try await replace(rule)
    }

    /// Pauses or resumes a retention rule, and changes nothing else.
    ///
    /// - Throws: `.rejected` with the problem `no-such-rule` if there is none.
    @discardableResult
    public func setRetentionRule(_ name: String, paused: Bool) async throws(TandemError) -> MessageRetention.Rule {
        try await setPaused(paused, of: name)
    }

    /// Removes a retention rule. The next matching rule, or else a queue's cleanup or the policy, then applies.
    ///
    /// - Throws: `.rejected` with the problem `no-such-rule` if there is none.
    public func removeRetentionRule(_ name: String) async throws(TandemError) {
        _ = try await perform(MessageRetention.Rule.call(.delete, name))
    }

    /// Returns which recipients use the disk. Waits for a new primary's first measurement, up to the timeout.
    ///
    /// - Parameter limit: The maximum number of recipients, or nil for the server's default.
    public func retentionUsage(limit: Int? = nil) async throws(TandemError) -> RetentionUsage {
        var call = Call(.get, "/retention/usage", isWrite: false)
        call.query("limit", limit)
        return try await result(of: call)
    }
}

extension MessageRetention.Rule: Pausable {
    static let collection: String = "/retention/rules/"
}
