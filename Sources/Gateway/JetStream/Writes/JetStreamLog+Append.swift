import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemSecurity
package import TandemSharedAPI
import TandemThreads

/// `POST /messages`.
extension JetStreamLog {
    static let upgradeAdvice: String = "Start one gateway with --upgrade-streams."

    package func append(_ write: MessageWrite) throws(Problem) {
        guard write.reply.body.keys.isEmpty else {
            let advice = "Send each message alone, with the header Idempotency-Key."
            throw .notOnThisEngine("The field key", .init(field: "key"), advice: advice)
        }
        let drafts = write.drafts
        // Only consumers use these fields, and those of NATS would ignore them.
        if let draft = drafts.first(where: \.hasGroupOrPriority) {
            let field = draft.group == nil ? "priority" : "group"
            throw .notOnThisEngine("The field \(field)", .init(field: field))
        }
        if let reason = unusability { throw Problem(.engineUnavailable, reason) }
        // Encode the key, because NATS would trim the spaces around it.
        let key = write.key.map { "\($0.scope).\(JWT.base64URL(Array($0.text.utf8)))" }
        let result = drafts.count == 1 ? JobResult(drafts[0]) : nil
        let publication = Publication(drafts, key: key, streams: streams, begun: write.begun)
        let limit = client.payloadBytesMax - Publication.reservedBytes
        guard publication.messages.allSatisfy({ $0.data.count <= limit }) else { throw .tooLargeForNATS(limit: limit) }
        // The problem has no position, because `tandem send` would then repeat a whole batch for each short run.
        if let other = publication.mailboxes.firstIndex(where: { $0.partition != publication.partition }) {
            let advice = "Messages 1 and \(other + 1) are in different ones. Send one batch for each recipient."
            throw .notOnThisEngine("A batch that spans partitions", advice: advice)
        }
        guard !write.isExpired else { return replay(write, publication, orRefuseWith: write.expiryProblem(at: time)) }
        do throws(Problem) {
            if result == nil { try space.allocate(publication, as: .newMessage) }
        } catch {
            return replay(write, publication, orRefuseWith: error)
        }
        let needsPreparation = result != nil || publication.isBatch || publication.isRemovedLater
        guard needsPreparation else { return publish(publication, for: write) }
        Task {
            do throws(Problem) {
                if let result { try await requireSpace(for: publication, of: result) }
                try await prepare(publication)
                publish(publication, for: write)
            } catch {
                replay(write, publication, orRefuseWith: error)
            }
        }
    }

    /// Readies the stream for a batch, a schedule or a message that expires.
    func prepare(_ publication: Publication) async throws(Problem) {
        let stream = streams[publication.partition.number]
        if publication.isBatch || publication.isScheduled { try await requireSupport(for: publication, in: stream) }
        if publication.isRemovedLater { try await markRemovals(in: stream) }
    }

    /// Checks that the stream can store a batch or a schedule.
    private func requireSupport(for publication: Publication, in stream: StreamReader) async throws(Problem) {
        let known = stream.knownInfo.flatMap { $0.config.hasBatchesAndSchedules ? $0 : nil }
        let config = if let known { known.config } else { try await stream.info().config }
        if publication.isScheduled, config.allowMsgSchedules != true {
            throw .notOnThisEngine(
                "The field deliver in this stream",
                .init(field: "deliver"),
                advice: Self.upgradeAdvice
            )
        }
        if publication.isBatch, config.allowAtomic != true {
            throw .notOnThisEngine("A batch in this stream", advice: Self.upgradeAdvice)
        }
        guard let latest = publication.dueTimes.max() else { return }
        guard latest <= Expiry.after(Draft.deliveryDelayMax).moment(since: time) else {
            throw .invalidField("deliver", "is more than \(Draft.deliveryDelayMax.shortForm) ahead")
        }
        if let age = config.maxAge, age > 0, latest >= Expiry.after(.nanoseconds(age)).moment(since: time) {
            let advice = "NATS would delete the message before it is due. Raise the max_age of \(config.name)."
            throw .notOnThisEngine("A deliver beyond max_age", .init(field: "deliver"), advice: advice)
        }
    }

    private func publish(_ publication: Publication, for write: MessageWrite) {
        publish(publication) { [self] in
            switch $0 {
            case .success(let stored) where stored.isDuplicate: replay(write, publication, last: stored.sequence)
            case .success(let stored): respond(to: write, publication, last: stored.sequence)
            case .failure(let problem) where problem.type == .diskFull:
                replay(write, publication, orRefuseWith: problem)
            case .failure(let problem): write.refuse(problem)
            }
        }
    }

    private func respond(to write: MessageWrite, _ publication: Publication, last: UInt64) {
        let partition = publication.partition
        guard !publication.isScheduled else {
            return write.accept(publication.dueTimes, through: last, in: partition, isReplay: false)
        }
        let ids = partition.id(of: last + 1 - UInt64(publication.messages.count))...partition.id(of: last)
        let step = UInt64(Partition.countMax)
        guard !write.wantsOnlyIDs else { return write.respond(stored: ids, step: step, stamp: .zero) }
        // Read a message back, because the acknowledgement has no timestamp.
        streams[partition.number].readBack(last, data: publication.messages[publication.messages.count - 1].data) {
            guard case .success(let stored?) = $0 else { return write.refuse(Self.unreadable(ids.upperBound)) }
            write.respond(stored: ids, step: step, stamp: stored.stamp)
        }
    }

    /// Refuses a write unless it is the retry of a stored one. The original may have caused the refusal, by using up
    /// the space, and its sender must not conclude that nothing was stored.
    private func replay(_ write: MessageWrite, _ publication: Publication, orRefuseWith refusal: Problem) {
        // A 503 makes the sender retry anyway, and NATS could not answer the lookup either.
        guard publication.key != nil, refusal.type != .engineUnavailable else { return write.refuse(refusal) }
        Task {
            switch await findOriginal(of: publication) {
            case .stored(let last):
                space.forgetRefusal(of: publication)
                announce(publication, through: last)
                replay(write, publication, last: last)
            case .absent: write.refuse(refusal)
            case .unanswered:
                let doubt = "NATS did not confirm whether an earlier attempt was stored. Retry with the same key."
                write.refuse(Problem(.timedOut, "\(doubt) \(refusal.detail)"))
            }
        }
    }

    /// Responds to a retry. NATS does not compare it with the original.
    private func replay(_ write: MessageWrite, _ publication: Publication, last: UInt64) {
        let partition = publication.partition
        Task {
            let unreadable = Self.unreadable(partition.id(of: last))
            let originals: [StoredMessage?]
            do { originals = try await batch(endingAt: last, like: publication) } catch {
                return write.refuse(unreadable)
            }
            let found = originals.compactMap { $0 }
            guard found.allSatisfy({ ($0.due != nil) == publication.isScheduled }) else {
                return write.refuse(Self.keyReused(for: found, in: partition, by: write.drafts))
            }
            guard publication.isScheduled else {
                let messages = found.compactMap { $0.message(in: partition) }
                guard messages.count == originals.count else { return write.refuse(unreadable) }
                return write.respond(replaying: messages, .replicated)
            }
            // A schedule is gone once it is delivered.
            let isSame = originals.elementsEqual(publication.messages) { $0 == nil || $0?.data == $1.data }
            // A relative `deliver` gives each attempt another time.
            let isSameTime = zip(originals, write.drafts).allSatisfy { original, draft in
                guard let original, case .at(let due)? = draft.deliver else { return true }
                return original.due == due
            }
            guard isSame, isSameTime else {
                return write.refuse(Self.keyReused(for: found, in: partition, by: write.drafts))
            }
            let dueTimes = zip(originals, publication.dueTimes).map { $0?.due ?? min($1, time) }
            write.accept(dueTimes, through: last, in: partition, isReplay: true)
        }
    }

    private static func keyReused(for stored: [StoredMessage], in partition: Partition, by drafts: [Draft]) -> Problem {
        let messages = stored.compactMap { $0.message(in: partition) }
        let advice = KeyReuseAdvice(originals: messages.map { ($0.sender, $0.recipient) }, drafts: drafts)
        return Problem(.keyReused, "This Idempotency-Key was already used for other messages. \(advice.text)")
    }

    /// The messages of a stored batch, with nil for those that are gone.
    private func batch(endingAt last: UInt64, like publication: Publication) async throws(Problem) -> [StoredMessage?] {
        let stream = streams[publication.partition.number]
        let end = try await stream.message(last)
        let count = min(end?.position ?? UInt64(publication.messages.count), last)
        let others = try await Array(last + 1 - count..<last).concurrentMap { sequence throws(Problem) in
            (sequence: sequence, stored: try await stream.message(sequence))
        }
        return others.sorted { $0.sequence < $1.sequence }.map(\.stored) + [end]
    }

    private static func unreadable(_ id: UInt64) -> Problem {
        Problem(
            .timedOut,
            "NATS acknowledged message \(id), but did not return it. Retry with the same Idempotency-Key."
        )
    }
}

extension MessageWrite {
    /// Responds for schedules, of which the last one has this sequence number.
    fileprivate func accept(_ dueTimes: [Timestamp], through last: UInt64, in partition: Partition, isReplay: Bool) {
        let first = last + 1 - UInt64(dueTimes.count)
        var json: [UInt8] = []
        json.appendArray(Array(zip(first..., dueTimes))) { json, schedule in
            json.appendObject { json in
                json.add("scheduled", partition.id(of: schedule.0))
                json.add("due", schedule.1.description)
            }
        }
        var response = Response.json(
            text: reply.body.isBatch ? json : Array(json.dropFirst().dropLast()),
            status: .accepted
        )
        response.headers[.durability] = "replicated"
        if isReplay { response.headers[.idempotencyReplayed] = "true" }
        exchange.respond(response)
    }
}
