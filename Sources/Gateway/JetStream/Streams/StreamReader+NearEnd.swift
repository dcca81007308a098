import Dispatch
import Synchronization
import TandemMessageQueries
import TandemThreads

/// Reads for the pages near the end of a stream, where most polls are idle.
///
/// NATS reports a file that it can't load as "no message found", so the gateway checks that reply. Further from the
/// end, `confirmNone` does so by reading the mailbox's last message, which can make NATS load an old file. That is too
/// costly for every idle poll. Within about 16 MiB of the end, a poll instead reads the next message of any recipient
/// (a *probe*), and then asks for its own mailbox again.
///
/// A probe only shows that NATS can load the file at the reader's position. If NATS can't load a later one, the reader
/// skips the messages in it without a gap.
extension StreamReader {
    /// What a read of the stream's next message has found.
    enum Probe {
        case nothing
        case smallMessage
        case largeMessage
    }

    /// For how long polls share a probe that has found a large message. NATS keeps its file in memory for longer.
    private static let largeProbeLifetime: DispatchTimeInterval = .seconds(1)

    func isNearEnd(_ sequence: UInt64) -> Bool { latestInfo?.state.isNearEnd(sequence) ?? false }

    /// Whether a page should begin with `messageNearEnd`, because an unconfirmed request would probably find nothing.
    func isQuietNearEnd(_ subject: String, from sequence: UInt64) -> Bool {
        quietMailboxes.entry(for: subject)?.ends(before: sequence) == true && isNearEnd(sequence)
    }

    /// Gets the subject's first message from this sequence number on.
    func messageNearEnd(from sequence: UInt64, of subject: String, completion: @escaping Completion<StoredMessage?>) {
        retry(completion) { [self] deadline throws(ReadFailure) in
            var renewed = QuietMailboxes.Entry.uncounted(last: sequence - 1)
            if let entry = quietMailboxes.entry(for: subject), entry.ends(before: sequence) {
                let (count, info) = try await count(of: subject, until: deadline)
                // `isCurrent` would repeat the probe for every poll of a stream whose limits keep moving its start.
                if case .counted(let tally) = entry, tally.count == count {
                    let next = try await get(.next(from: sequence, subject: subject), until: deadline)
                    guard let next else { return .absent }
                    quietMailboxes.discardTally(of: subject)
                    return .message(next)
                }
                quietMailboxes.discardTally(of: subject)
                renewed = .counted(QuietMailboxes.Tally(count: count, last: sequence - 1, watched: info.state.firstSeq))
            }
            let (finding, wasCostly) = try await findAfterProbe(from: sequence, of: subject, until: deadline)
            if case .absent = finding, wasCostly { quietMailboxes.record(renewed, for: subject) }
            return finding
        }
    }

    private func findAfterProbe(from sequence: UInt64, of subject: String, until deadline: MonotonicInstant)
        async throws(ReadFailure) -> (finding: Finding, wasCostly: Bool)
    {
        let probed = await probe(from: sequence, until: deadline)
        guard probed != .nothing else {
            // Either the file is unreadable, or the rest of the stream was deleted.
            let last = try await get(.last(subject: partition.subjects), until: deadline)
            if let last, last.sequence < sequence { return (.absent, true) }
            return (try await findWithProof(from: sequence, of: subject, until: deadline), false)
        }
        // Only a request that follows the probe counts, because a fault may have ended just before the probe.
        let next = try await get(.next(from: sequence, subject: subject), until: deadline)
        return (next.map(Finding.message) ?? .absent, probed == .largeMessage)
    }

    /// Reads the stream's next message. Polls share the request, because idle readers tend to have the same position.
    private func probe(from sequence: UInt64, until deadline: MonotonicInstant) async -> Probe {
        let request = probes.withLock { requests in
            if let request = requests[sequence] { return request }
            // Capture nothing after the deadline, for the same reason as in `findAfterProbe`.
            let request = Task<Probe, Never> { [self] in await sendProbe(from: sequence, until: deadline) }
            requests[sequence] = request
            return request
        }
        return await request.value
    }

    private func sendProbe(from sequence: UInt64, until deadline: MonotonicInstant) async -> Probe {
        // NATS 2.10 drops a file from memory whenever a search ends at its last message, and would load it each time.
        let isLast = sequence == latestInfo?.state.lastSeq
        let selector: Selector = isLast ? .sequence(sequence) : .next(from: sequence, subject: Self.anySubject)
        let stored = try? await get(selector, until: deadline)
        let forget: @Sendable () -> Void = { [self] in probes.withLock { $0[sequence] = nil } }
        guard let stored, stored.data.count >= LargeReplyLimit.largeBytes else {
            forget()
            return stored == nil ? .nothing : .smallMessage
        }
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.largeProbeLifetime) { forget() }
        return .largeMessage
    }
}

extension StreamInfo.State {
    /// Two of NATS's files.
    private static let nearBytesMax: UInt64 = 16 << 20

    /// Estimates the distance to the end from the mean size of a message.
    func isNearEnd(_ sequence: UInt64) -> Bool {
        guard messages > 0 else { return false }
        let following = min(messages, max(lastSeq + 1, sequence) - sequence)
        return following * (bytes / messages) <= Self.nearBytesMax
    }
}
