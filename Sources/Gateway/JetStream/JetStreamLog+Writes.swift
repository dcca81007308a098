import Dispatch
package import HTTPAPI
import Messaging
import Security
import Threads

extension JetStreamLog {
    /// A message being published to NATS.
    final class Publication: Sendable {
        let mailbox: Mailbox
        let data: [UInt8]
        let headers: [(String, String)]
        let begun: MonotonicInstant

        /// - Parameter key: NATS stores only one message with this key, within the stream's `duplicate_window`.
        init(_ draft: Draft, key: String?, partitions: Int, begun: MonotonicInstant) {
            var data: [UInt8] = []
            data.reserveCapacity(draft.contentBytes + 128)
            data.append(json: draft, embeddingJSON: true)
            mailbox = Mailbox(of: draft.recipient, partitions: partitions)
            self.data = data
            headers = key.map { [("Nats-Msg-Id", $0)] } ?? []
            self.begun = begun
        }
    }

    typealias PublishResult = Result<(sequence: UInt64, isDuplicate: Bool), Problem>

    /// Enough for the longest key, and for the headers that NATS adds when the message is read.
    private static let headerBytesMax = 1024
    /// The errors for exceeded storage limits.
    private static let shortages = [10002, 10023, 10047]
    private static let storeFailed = 10077
    private static let messageTooLarge = 10054

    package func append(_ write: MessageWrite) throws(Problem) {
        let drafts = write.drafts
        guard drafts.count == 1 else { throw .notOnThisEngine("A batch", advice: "Send one message per request.") }
        // Only consumers use these fields, and those of NATS would ignore them.
        if drafts[0].group != nil { throw .notOnThisEngine("The field group", .init(field: "group")) }
        if drafts[0].priority != nil { throw .notOnThisEngine("The field priority", .init(field: "priority")) }
        // Reject an expired write even if it may be a retry, because NATS can't look up a key without storing the
        // message.
        guard !write.isExpired else { throw write.expiryProblem(at: time) }
        if let reason = unusability { throw Problem(.engineUnavailable, reason) }
        // Encode the key, because NATS would trim the spaces around it.
        let key = write.key.map { "\($0.scope).\(JWT.base64URL(Array($0.text.utf8)))" }
        let publication = Publication(drafts[0], key: key, partitions: streams.count, begun: write.begun)
        publish(publication) { [self] in
            switch $0 {
            case .success(let stored): respond(to: write, publication, stored.sequence, stored.isDuplicate)
            case .failure(let problem): write.refuse(problem)
            }
        }
    }

    /// Stores a message and announces it.
    ///
    /// - Parameter isKeyPending: whether an earlier attempt may still store the message, which rules out a 503.
    func publish(
        _ publication: Publication,
        isKeyPending: Bool = false,
        completion: @escaping @Sendable (PublishResult) -> Void
    ) {
        let (mailbox, begun) = (publication.mailbox, publication.begun)
        let stream = streams[mailbox.partition.number]
        let fail: @Sendable (Problem) -> Void = {
            completion(.failure(isKeyPending ? Self.keyPending(in: stream) : $0))
        }
        if let fault = stream.fault { return fail(Problem(.engineUnavailable, fault)) }
        let limit = client.payloadBytesMax - Self.headerBytesMax
        guard publication.data.count <= limit else {
            let detail = "As JSON, the message has more than \(limit) bytes. Shorten it, or raise max_payload in NATS."
            return fail(Problem(.messageTooLarge, detail, .init(field: "content", limit: limit)))
        }
        client.request(mailbox.subject, publication.data, headers: publication.headers, until: begun + requestTimeout) {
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
                client.publish(Array(String(sequence).utf8), to: mailbox.announcements)
                completion(.success((sequence, isDuplicate)))
            case .success(.keyPending): retry(isKeyPending: true, otherwise: Self.keyPending(in: stream))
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

    private func respond(to write: MessageWrite, _ publication: Publication, _ sequence: UInt64, _ isDuplicate: Bool) {
        let partition = publication.mailbox.partition
        let id = partition.id(of: sequence)
        if write.wantsOnlyIDs, !isDuplicate { return write.respond(stored: id...id, firstStamp: .zero, .replicated) }
        // Read the message back: the acknowledgement has no timestamp, and NATS does not compare a duplicate with the
        // original.
        streams[partition.number].readBack(sequence, data: publication.data) { result in
            let stored = try? result.get()
            if let stored, !isDuplicate { return write.respond(stored: id...id, firstStamp: stored.stamp, .replicated) }
            if let message = stored?.message(in: partition) { return write.respond(replaying: [message], .replicated) }
            let detail = "NATS acknowledged message \(id), but did not return it. Retry with the same Idempotency-Key."
            write.refuse(Problem(.timedOut, detail))
        }
    }

    private static func keyPending(in stream: StreamReader) -> Problem {
        let seconds = (stream.knownInfo?.config.duplicateWindow ?? 120_000_000_000) / 1_000_000_000
        let detail =
            "NATS has an earlier attempt with this Idempotency-Key, but has not stored it. Retry with the same key. If "
            + "that attempt was rejected, NATS blocks the key for \(seconds) seconds (the stream's duplicate_window)."
        return Problem(.timedOut, detail)
    }

    /// Maps a NATS error to a problem. It says "not stored" only for errors that are known to occur before storing.
    private static func problem(for error: APIReply.Failure?) -> Problem {
        let (code, reason) = (error?.errCode ?? 0, error?.description ?? "an unexpected reply")
        if code == messageTooLarge {
            return Problem(.messageTooLarge, "NATS rejected the message: \(reason). Raise the stream's max_msg_size.")
        }
        if shortages.contains(code) || code == storeFailed && reason.hasPrefix("maximum") {
            return Problem(.diskFull, "NATS rejected the message: \(reason). Raise its limits, or delete messages.")
        }
        return Problem(.timedOut, "NATS did not confirm the write: \(reason). Retry with the same Idempotency-Key.")
    }
}

extension Problem {
    static let tooManyNATSRequests = Problem(.overloaded, "Too many requests are waiting for NATS. Retry with backoff.")
}
