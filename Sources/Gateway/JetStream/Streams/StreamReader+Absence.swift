import TandemMessageQueries
import TandemThreads

/// Reads that tell a missing message from one that NATS failed to load.
///
/// NATS replies "no message found" to every error of its store, such as a lack of file descriptors, so that reply is
/// never evidence. A subject has no message in a range only if NATS returns a later one as its next or an earlier one
/// as its last, if its count is zero, if the gateway has read every message of the range, or if an index shows it.
extension StreamReader {
    static let anySubject: String = ">"

    private enum Finding {
        case message(StoredMessage)
        case absent
        case unreadable
    }

    private var unreadable: ReadFailure {
        .unavailable(
            "The leader of \(partition.stream) can't read a stored message. Retry, or check its log, its storage and "
                + "its limit of open files."
        )
    }

    /// Gets the message with this sequence number or, with a subject, the first such message from there on.
    func message(_ sequence: UInt64, orNextOf subject: String? = nil, completion: @escaping Completion<StoredMessage?>)
    {
        guard let subject else {
            return message(sequence, orNextOf: Self.anySubject) { result in
                completion(result.map { $0?.sequence == sequence ? $0 : nil })
            }
        }
        unconfirmedMessage(from: sequence, of: subject) { [self] result in
            guard case .success(nil) = result else { return completion(result) }
            confirmNone(from: sequence, of: subject, completion: completion)
        }
    }

    /// The first message from this sequence number on. A nil result means nothing without `confirmNone`.
    func unconfirmedMessage(from sequence: UInt64, of subject: String, completion: @escaping Completion<StoredMessage?>)
    {
        get(.next(from: sequence, subject: subject), until: .now + hold, completion: completion)
    }

    /// Completes with nil if the subject has no message from this sequence number on, or else with the first one.
    func confirmNone(from sequence: UInt64, of subject: String, completion: @escaping Completion<StoredMessage?>) {
        retry(completion) { [self] deadline throws(ReadFailure) in
            try await findWithProof(from: sequence, of: subject, until: deadline)
        }
    }

    /// Like `confirmNone`, for a poll that has found nothing, and whose mailbox's last message may be old.
    ///
    /// - Parameter end: the page's last sequence number. A nil result says nothing about later messages.
    func confirmIdle(
        from sequence: UInt64,
        through end: UInt64,
        of subject: String,
        completion: @escaping Completion<StoredMessage?>
    ) {
        retry(completion) { [self] deadline throws(ReadFailure) in
            let (count, info) = try await count(of: subject, until: deadline)
            guard count > 0 else { return .absent }
            if await recentMessagesLack(subject, from: sequence, in: info.state, until: deadline) { return .absent }
            let trustsIndex = divergence == nil && ServerVersions.reportsUnreadableIndex(info.config)
            if trustsIndex, await indexLacks(subject, from: sequence, through: end) { return .absent }
            return try await findWithProof(from: sequence, of: subject, until: deadline)
        }
    }

    func lastMessage(of subject: String, completion: @escaping Completion<StoredMessage?>) {
        retry(completion) { [self] deadline throws(ReadFailure) in try await last(of: subject, until: deadline) }
    }

    private func findWithProof(from sequence: UInt64, of subject: String, until deadline: MonotonicInstant)
        async throws(ReadFailure) -> Finding
    {
        let finding = try await last(of: subject, until: deadline)
        guard case .message(let newest) = finding else { return finding }
        guard newest.sequence >= sequence else { return .absent }
        // The message may have arrived after the first request.
        let next = try await get(.next(from: sequence, subject: subject), until: deadline)
        return next.map(Finding.message) ?? .unreadable
    }

    /// Repeats the read while it finds a file unreadable, for up to `hold`.
    private func retry(
        _ completion: @escaping Completion<StoredMessage?>,
        _ read: @escaping @Sendable (MonotonicInstant) async throws(ReadFailure) -> Finding
    ) {
        let deadline: MonotonicInstant = .now + hold
        Task {
            do throws(ReadFailure) {
                while true {
                    switch try await read(deadline) {
                    case .message(let stored): return completion(.success(stored))
                    case .absent: return completion(.success(nil))
                    case .unreadable:
                        guard .now < deadline else { return completion(.failure(unreadable)) }
                        await NATSClient.pause()
                    }
                }
            } catch {
                completion(.failure(error))
            }
        }
    }

    private func last(of subject: String, until deadline: MonotonicInstant) async throws(ReadFailure) -> Finding {
        // For `anySubject`, NATS looks only at the last sequence number, whose message may be deleted.
        let filter = subject == Self.anySubject ? partition.subjects : subject
        if let last = try await get(.last(subject: filter), until: deadline) { return .message(last) }
        let count = try await count(of: subject, until: deadline).count
        guard count > 0 else { return .absent }
        // After the deletion of a subject's last message, NATS can fail to find one in an earlier file. Reading all
        // counted messages finds it.
        var last = try await get(.next(from: 1, subject: subject), until: deadline)
        for _ in 1..<count {
            guard let previous = last, .now < deadline else { return .unreadable }
            last = try await get(.next(from: previous.sequence + 1, subject: subject), until: deadline)
        }
        return last.map(Finding.message) ?? .unreadable
    }

    /// The number of a subject's messages, and the stream's state without its removal mark.
    func count(of subject: String, until deadline: MonotonicInstant) async throws(ReadFailure) -> (
        count: UInt64, info: StreamInfo
    ) {
        // With a wildcard, NATS would list every subject.
        let isAll = subject == Self.anySubject
        let body = isAll ? [] : Array(#"{"subjects_filter":"\#(subject)"}"#.utf8)
        let info: StreamInfo = try await result {
            askLeader("INFO", body, until: deadline, parse: \.info, completion: $0)
        }.get()
        return (isAll ? info.state.messages : info.state.subjects?.values.first ?? 0, info)
    }

    func get(_ selector: Selector, until deadline: MonotonicInstant) async throws(ReadFailure) -> StoredMessage? {
        try await result { get(selector, until: deadline, completion: $0) }.get()
    }
}
