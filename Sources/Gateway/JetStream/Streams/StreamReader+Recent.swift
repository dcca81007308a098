import Synchronization
import TandemMessageQueries
import TandemThreads

/// Reads the new messages of a quiet stream once for all idle polls. Every other proof needs the file with the
/// mailbox's last message, which may be old.
extension StreamReader {
    /// What the gateway has proven about the stream's messages.
    struct Proofs {
        var quiet = QuietMailboxes()
        var recent = RecentMessages()
        /// The read for `recent` that is in flight. Its result is whether it has succeeded.
        var read: Task<Bool, Never>?
        var budget = DownloadBudget()
    }

    private final class Replies: Sendable {
        let batch = Mutex(Batch())
    }

    /// The replies to a direct get with a batch.
    private struct Batch {
        var entries: [RecentMessages.Entry] = []
        var lastTime: String = ""
        var bytes: Int = 0

        /// Ignores the message if it comes from a mirror, or if an earlier reply was lost.
        mutating func add(_ reply: NATSMessage, subject: String, of stream: String) {
            bytes += reply.data.count + subject.utf8.count + StreamReader.envelopeBytes
            guard reply.header("Nats-Stream") == stream,
                reply.header("Nats-Last-Sequence").flatMap({ UInt64($0) }) == entries.last?.sequence ?? 0,
                let sequence = reply.header("Nats-Sequence").flatMap({ UInt64($0) }),
                let time = reply.header("Nats-Time-Stamp")
            else { return }
            entries.append(RecentMessages.Entry(sequence: sequence, subject: subject))
            lastTime = time
        }
    }

    private static let batchBytesMax: Int = 32 << 10
    private static let batchesPerPollMax: Int = 8
    /// About what the protocol and the headers add to a reply.
    private static let envelopeBytes: Int = 256

    /// Whether the subject is proven to have no message from this sequence number to the end of `state`.
    func recentMessagesLack(
        _ subject: String,
        from sequence: UInt64,
        in state: StreamInfo.State,
        until deadline: MonotonicInstant
    ) async -> Bool {
        guard sequence <= state.lastSeq else { return false }
        for _ in 0..<Self.batchesPerPollMax {
            guard let read = sharedRead(for: sequence, in: state), await read.value, .now < deadline else { break }
        }
        return proofs.withLock { $0.recent.provesAbsence(of: subject, in: sequence...state.lastSeq) }
    }

    /// Nil if nothing is left to read, or if the budget allows no read.
    private func sharedRead(for sequence: UInt64, in state: StreamInfo.State) -> Task<Bool, Never>? {
        proofs.withLock { proofs in
            guard !proofs.budget.isExhausted else { return nil }
            guard let start = proofs.recent.nextSequence(for: sequence, in: state) else { return nil }
            if let read = proofs.read { return read }
            let read = Task<Bool, Never> { [self] in await extendRecent(from: start) }
            proofs.read = read
            return read
        }
    }

    private func extendRecent(from start: UInt64) async -> Bool {
        let entries = await confirmedEntries(from: start)
        proofs.withLock { proofs in
            proofs.recent.add(entries, from: start)
            proofs.read = nil
        }
        return !entries.isEmpty
    }

    /// Any replica may answer a batch, so the leader must confirm its last message: a difference between replicas moves
    /// all later messages. Without a batch, the leader's next message is the result. It is empty after any failure.
    private func confirmedEntries(from start: UInt64) async -> [RecentMessages.Entry] {
        let batch = await readBatch(from: start)
        let selector = Selector.next(from: batch.entries.last?.sequence ?? start, subject: Self.anySubject)
        let stored = try? await get(selector, until: .now + hold)
        // The leader's reply has the message in base64.
        let bytes: Int = batch.bytes + (stored?.data.count ?? 0) * 4 / 3 + 2 * Self.envelopeBytes
        proofs.withLock { $0.budget.spend(bytes: bytes) }
        guard let stored, let subject = stored.subject else { return [] }
        guard let last = batch.entries.last else {
            return [RecentMessages.Entry(sequence: stored.sequence, subject: subject)]
        }
        let copy = StoredMessage(sequence: last.sequence, time: batch.lastTime, data: [])
        return last.sequence == stored.sequence && copy?.stamp == stored.stamp ? batch.entries : []
    }

    private func readBatch(from start: UInt64) async -> Batch {
        let permit: LargeReplyLimit.Release? = await withCheckedContinuation { continuation in
            acquirePermit { continuation.resume(returning: $0) }
        }
        guard let release = permit else { return Batch() }
        let limits = #""batch":\#(RecentMessages.distanceMax),"max_bytes":\#(Self.batchBytesMax)"#
        let body = Array(#"{"seq":\#(start),"next_by_subj":"\#(Self.anySubject)",\#(limits)}"#.utf8)
        let stream = partition.stream
        let replies = Replies()
        defer { release(replies.batch.withLock { $0.bytes }) }
        let takePart: NATSClient.PartHandler = { reply in
            guard let subject = reply.header("Nats-Subject") else { return false }
            replies.batch.withLock { $0.add(reply, subject: subject, of: stream) }
            return true
        }
        let deadline: MonotonicInstant = .now + Self.replyTimeout / 4
        // The messages that have arrived before a failure are still valid.
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let completion: NATSClient.Completion = { _ in continuation.resume() }
            client.request(partition.directGet, body, until: deadline, takePart: takePart, completion: completion)
        }
        return replies.batch.withLock { $0 }
    }
}
