public import Messaging

/// A kind of job. Its properties are the job's arguments.
///
/// ```swift
/// nonisolated struct Welcome: TandemJob {
///     typealias Output = String
///     let user: Int
/// }
///
/// let job = try await emails.enqueue(Welcome(user: 17))
/// print(try await job.result())
/// ```
///
/// A job has the JSON of a Python task, such as `{"task":"Welcome","kwargs":{"user":17}}`. Positional `args` fill the
/// properties in the order in which the type decodes them.
public protocol TandemJob: Codable, Sendable {
    /// What the handler returns: a `Codable` type, or by default `Void`.
    associatedtype Output: Sendable = Void

    /// The name by which a worker finds the handler. It defaults to the type's name, so set it before you rename a
    /// type that still has jobs.
    static var jobName: String { get }

    /// How long the cluster keeps a result, or nil to store none. The default is a day, or nil if `Output` is `Void`.
    static var resultLifetime: Duration? { get }
}

extension TandemJob {
    /// The type's name with its enclosing types, but without its module, such as `Mail.Send`.
    public static var jobName: String {
        let scopes = String(reflecting: Self.self).prefix { $0 != "<" }.split(separator: ".").dropFirst().dropLast()
        // The scope of a private type is an address in parentheses, which differs between processes.
        let enclosingTypes = scopes.filter { !$0.hasPrefix("(") }.map { String($0) }
        return (enclosingTypes + [String(describing: Self.self)]).joined(separator: ".")
    }

    /// A day, or nil if `Output` is `Void`.
    public static var resultLifetime: Duration? { Output.self == Void.self ? nil : .seconds(86_400) }
}

extension TandemConsumer {
    /// Stores a job once, also through a failover.
    ///
    /// The job goes to the queue's recipient, which the client reads at most every 10 seconds. If the token can neither
    /// read the queue nor send as its name, or the queue does not exist yet, the recipient is the queue's name.
    ///
    /// - Parameters:
    ///   - job: The job, with its arguments.
    ///   - deliver: Delays the job, as in `.after(.seconds(10))` or `.at(Timestamp(date))`.
    ///   - group: The key, such as a customer, within which an ordered queue keeps the order.
    ///   - priority: From 0 to 9, or nil for 4. Higher priorities run first.
    ///   - expires: When the queue drops the job if it has not run.
    ///   - attributes: Metadata for the handler.
    ///   - sender: The message's sender, or nil for the queue's name.
    ///   - idempotencyKey: Makes a repeated call return the first job. A job with a key does not carry the current
    ///     trace, because the repetition must be identical.
    /// - Returns: A handle with which to await the result.
    /// - Throws: `.outcomeUnknown` if the job may have been stored. Any other code means that it was not.
    ///   A queue with several recipients, none of which is its name, causes `.rejected`. So does one that
    ///   gets only another sender's messages, if `sender` is nil.
    @discardableResult
    public func enqueue<Kind: TandemJob>(
        _ job: Kind,
        deliver: TandemClient.DeliveryTime? = nil,
        group: String? = nil,
        priority: Int? = nil,
        expires: Expiry? = nil,
        attributes: [String: String] = [:],
        sender: String? = nil,
        idempotencyKey: String? = nil
    ) async throws(TandemError) -> TandemJobHandle<Kind> {
        var message = try OutgoingMessage(sender: sender ?? name, recipient: name, job: job)
        message.recipient = try await recipientOfJobs()
        if sender == nil { message.sender = try defaultSender() }
        message.deliver = deliver
        // A computed delay may already be over.
        if case .after(let delay) = deliver, delay < .milliseconds(1) { message.deliver = nil }
        message.group = group
        message.priority = priority
        message.expires = expires
        if !attributes.isEmpty { message.attributes = attributes.merging(message.attributes ?? [:]) { $1 } }
        guard message.deliver != nil else {
            let stored: Message = try await client.postWithTrace(message, copies: nil, key: idempotencyKey)
            return TandemJobHandle(enqueued: stored.id, queue: self)
        }
        let scheduled: TandemClient.ScheduledMessage
        scheduled = try await client.postWithTrace(message, copies: nil, key: idempotencyKey)
        return TandemJobHandle(enqueued: scheduled.id, queue: self)
    }
}

extension OutgoingMessage {
    /// Creates the message of a job, for a batch or a recurring message. The recipient must be the queue's.
    public init<Job: TandemJob>(sender: String, recipient: String, job: Job) throws(TandemError) {
        try self.init(sender: sender, recipient: recipient, value: JobCall.Outgoing(task: Job.jobName, kwargs: job))
        guard content.utf8.starts(with: #"{"kwargs":{"#.utf8) else {
            throw TandemError(.rejected, "\(Job.self) must encode as a JSON object; use a struct with properties")
        }
        try JobCall.check(content, decodesAs: Job.self)
        guard let lifetime = Job.resultLifetime else { return }
        guard Expiry(lifetime.shortForm) != nil else {
            throw TandemError(.rejected, "\(Job.self).resultLifetime must be from a millisecond to ten years, or nil")
        }
        attributes = [JobResult.attribute: lifetime.shortForm]
    }
}
