import Dispatch
import Logging
import Synchronization
import TandemSharedAPI
import TandemThreads

extension JetStreamLog {
    /// The sequence number is that of the publication's last message.
    typealias PublishResult = Result<(sequence: UInt64, isDuplicate: Bool), Problem>

    /// The errors with which NATS rejects a write before it stores anything.
    enum Rejection {
        static let shortages = [10002, 10023, 10047]
        static let storeFailed = 10077
        static let messageTooLarge = 10054
        static let batchTooLarge = 10199
        static let batchWithKnownKey = 10201
        static let wrongLastSequence = 10071
        static let tooManyRequests = 10167
        /// A part of the batch was lost, or too many others are incomplete.
        static let batchIncomplete = [10176, 10210]
        /// Batches, a header in a batch, or schedules.
        static let notEnabled = [10174, 10177, 10188]
    }

    /// The size limit of a message with its headers.
    func bytesMax(in partition: Partition) -> Int {
        let own = streams[partition.number].knownInfo?.config.maxMsgSize ?? 0
        return min(client.payloadBytesMax, own > 0 ? own : .max)
    }

    /// Stores messages and announces them.
    ///
    /// - Parameters:
    ///   - isKeyPending: whether an earlier attempt may have stored the messages, which rules out a 503.
    ///   - looksUpKey: whether to ask only where the messages with the key are.
    func publish(
        _ publication: Publication,
        isKeyPending: Bool = false,
        looksUpKey: Bool = false,
        completion: @escaping @Sendable (PublishResult) -> Void
    ) {
        let begun = publication.begun
        let stream = streams[publication.partition.number]
        let fail: @Sendable (Problem) -> Void = {
            completion(.failure(isKeyPending ? Self.keyPending(in: stream) : $0))
        }
        if let fault = stream.fault { return fail(Problem(.engineUnavailable, fault)) }
        // NATS enforces `max_msg_size` itself, but for a batch it would not name the cause.
        let limit = publication.isBatch ? bytesMax(in: publication.partition) : client.payloadBytesMax
        guard publication.largestBytes <= limit else { return fail(.tooLargeForNATS(limit: limit)) }
        let outgoing = looksUpKey ? [publication.keyLookup] : publication.outgoing()
        let last = outgoing[outgoing.count - 1]
        let deadline = begun + requestTimeout
        client.request(last.subject, last.data, headers: last.headers, after: outgoing.dropLast(), until: deadline) {
            [self] in
            func retry(isKeyPending: Bool, otherwise problem: Problem) {
                guard .now < begun + hold else { return fail(problem) }
                DispatchQueue.global().asyncAfter(deadline: .now() + NATSClient.retryPause) { [self] in
                    publish(publication, isKeyPending: isKeyPending, completion: completion)
                }
            }
            switch $0.map(PublishReply.init) {
            case .success(.stored(let sequence, let isDuplicate)):
                // Announce duplicates too, because the gateway that stored the original may have failed before that.
                announce(publication, through: sequence)
                completion(.success((sequence, isDuplicate)))
            case .success(.keyPending): retry(isKeyPending: true, otherwise: Self.keyPending(in: stream))
            case .success(.failed(let error?)) where error.errCode == Rejection.batchWithKnownKey:
                publish(publication, isKeyPending: true, looksUpKey: true, completion: completion)
            case .success(.failed(let error?)) where error.errCode == Rejection.wrongLastSequence:
                // The key has expired since the batch was rejected.
                retry(isKeyPending: true, otherwise: Self.keyPending(in: stream))
            case .success(.failed(let error?)) where Rejection.batchIncomplete.contains(error.errCode ?? 0):
                let detail = "NATS did not accept the whole batch. Retry, or check the limits of its account."
                retry(isKeyPending: isKeyPending, otherwise: Problem(.engineUnavailable, detail))
            case .success(.failed(let error?)) where error.errCode == Rejection.tooManyRequests:
                fail(.tooManyNATSRequests)
            case .success(.failed(let error)):
                // The cause may be a new, unsafe setting, so check the settings before more messages are rejected.
                stream.info { _ in }
                completion(.failure(Self.problem(for: error)))
            case .failure(.noReply):
                fail(Problem(.timedOut, "NATS did not confirm the write. Retry with the same Idempotency-Key."))
            case .failure(.overloaded): fail(.tooManyNATSRequests)
            case .failure(.notDelivered):
                retry(isKeyPending: isKeyPending, otherwise: Problem(.engineUnavailable, stream.unavailability))
            }
        }
    }

    func announce(_ publication: Publication, through sequence: UInt64) {
        guard !publication.isScheduled else { return }
        let text = Array(String(sequence).utf8)
        for mailbox in publication.isBatch ? Array(Set(publication.mailboxes)) : publication.mailboxes {
            client.publish(text, to: mailbox.announcements)
        }
    }

    /// Stores one of the gateway's own records, for which a second copy does no harm.
    func store(_ record: [UInt8], under subject: String, until deadline: MonotonicInstant) async throws(Problem) {
        while true {
            let reply = await withCheckedContinuation { continuation in
                client.request(subject, record, until: .now + StreamReader.replyTimeout) {
                    continuation.resume(returning: (try? $0.get()).map(PublishReply.init))
                }
            }
            if case .stored? = reply { return }
            if case .failed(let error)? = reply, Self.problem(for: error).type == .diskFull {
                throw Self.problem(for: error)
            }
            guard .now < deadline else {
                throw Problem(.engineUnavailable, "NATS did not store \(subject). Retry, or check its streams.")
            }
            await NATSClient.pause()
        }
    }

    /// Records how far the stream was deleted before the gateways remove anything from it.
    ///
    /// Removing jobs, schedules and expired messages moves the start of a stream, which readers would take for a gap.
    /// While such marks exist, they use the newest instead. An operator's purge deletes the marks with the messages.
    func markRemovals(in stream: StreamReader) async throws(Problem) {
        guard stream.knownInfo?.hasRemovalMark != true else { return }
        let partition = stream.partition
        if let start = stream.knownInfo?.state.firstSeq, markedStarts.withLock({ $0[partition] }) == start { return }
        let state = try await stream.info().state
        guard try await stream.lastMessage(of: partition.removalMark) == nil else {
            return markedStarts.withLock { $0[partition] = state.firstSeq }
        }
        try await storeMark(state.deletedThrough, in: partition, until: .now + hold)
    }

    /// Stores the mark that a stream needs after its limits were removed. The next status round repeats a failure.
    func renewMark(in stream: StreamReader) {
        guard let value = stream.unstoredMark else { return }
        Task {
            do throws(Problem) {
                try await storeMark(value, in: stream.partition, until: .now)
            } catch {
                let details: Logger.Metadata = ["stream": "\(stream.partition.stream)", "reason": "\(error.detail)"]
                logger.warning("failed to record what the stream's limits have deleted; retrying", metadata: details)
            }
        }
    }

    private func storeMark(_ value: UInt64, in partition: Partition, until deadline: MonotonicInstant)
        async throws(Problem)
    {
        try await store(Array(String(value).utf8), under: partition.removalMark, until: deadline)
    }

    /// Runs an auxiliary write. If NATS is full, the operation continues without it, because it helps to free space.
    func unlessFull(_ action: String, _ write: () async throws(Problem) -> Void) async throws(Problem) {
        do { try await write() } catch {
            guard error.type == .diskFull else { throw error }
            logger.warning("failed to \(action)", metadata: ["reason": "\(error.detail)"])
        }
    }

    private static func keyPending(in stream: StreamReader) -> Problem {
        let seconds = stream.knownInfo?.config.keyWindow.components.seconds ?? 120
        let detail =
            "NATS has an earlier attempt with this Idempotency-Key, but has not stored it. Retry with the same key. If "
            + "that attempt was rejected, NATS blocks the key for \(seconds) seconds (the stream's duplicate_window)."
        return Problem(.timedOut, detail)
    }

    /// Maps a NATS error to a problem. It says "not stored" only for errors that are known to occur before storing.
    private static func problem(for error: APIReply.Failure?) -> Problem {
        let (code, reason) = (error?.errCode ?? 0, error?.description ?? "an unexpected reply")
        if code == Rejection.messageTooLarge {
            return Problem(.messageTooLarge, "NATS rejected the message: \(reason). Raise the stream's max_msg_size.")
        }
        if code == Rejection.batchTooLarge {
            return Problem(.tooManyMessages, "NATS rejected the batch: \(reason). Send smaller batches.")
        }
        if Rejection.notEnabled.contains(code) {
            return .notOnThisEngine("This write", advice: "NATS rejected it: \(reason). \(upgradeAdvice)")
        }
        if Rejection.shortages.contains(code) || code == Rejection.storeFailed && reason.hasPrefix("maximum") {
            return Problem(.diskFull, "NATS rejected the message: \(reason). Raise its limits, or delete messages.")
        }
        return Problem(.timedOut, "NATS did not confirm the write: \(reason). Retry with the same Idempotency-Key.")
    }
}

extension Problem {
    static let tooManyNATSRequests = Problem(.overloaded, "Too many requests are waiting for NATS. Retry with backoff.")

    static func tooLargeForNATS(limit: Int) -> Problem {
        let detail =
            "As JSON, a message has more than \(limit) bytes. Shorten it, or raise max_payload in NATS, or the "
            + "stream's max_msg_size."
        return Problem(.messageTooLarge, detail, .init(field: "content", limit: limit))
    }
}
