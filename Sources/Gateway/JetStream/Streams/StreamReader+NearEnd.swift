import Dispatch
import Synchronization
import TandemMessageQueries
import TandemThreads

/// Reads for the pages near the end of a stream, where most polls are idle.
///
/// NATS reports a file that it can't load as "no message found", so the gateway checks that reply. Further from the
/// end, `confirmNone` does so by reading the mailbox's last message, which can make NATS load an old file. That is too
/// costly for every idle poll. Within about 16 MiB of the end, a poll instead reads messages of any recipient between
/// its position and the end (*probes*), so that NATS loads those files, and then asks for its own mailbox again.
/// Later polls only compare the number of the mailbox's messages.
extension StreamReader {
    /// For how long polls share a probe that has found a message. NATS keeps its file in memory for longer.
    private static let probeLifetime: DispatchTimeInterval = .seconds(1)

    func isNearEnd(_ sequence: UInt64) -> Bool { latestInfo?.state.isNearEnd(sequence) ?? false }

    /// Whether a page should begin with `messageNearEnd`, because an unconfirmed request would probably find nothing.
    func isQuietNearEnd(_ subject: String, from sequence: UInt64) -> Bool {
        quietMailboxes.entry(for: subject)?.ends(before: sequence) == true && isNearEnd(sequence)
    }

    /// Gets the subject's first message from this sequence number on.
    func messageNearEnd(from sequence: UInt64, of subject: String, completion: @escaping Completion<StoredMessage?>) {
        retry(completion) { [self] deadline throws(ReadFailure) in
            let (count, info) = try await count(of: subject, until: deadline)
            guard count > 0 else { return .absent }
            var start = sequence
            if case .counted(let tally)? = quietMailboxes.entry(for: subject), tally.last < sequence {
                if count == tally.count, tally.hasNoRemovals(in: info) { return .absent }
                // The mailbox's last message is then a recent one.
                if count > tally.count { return try await findWithProof(from: sequence, of: subject, until: deadline) }
                start = max(sequence, tally.probedThrough + 1)
            }
            let finding = try await findAfterProbes(from: start, of: subject, in: info, until: deadline)
            if case .absent = finding {
                var tally = QuietMailboxes.Tally(
                    count: count,
                    last: sequence - 1,
                    watched: info.state.firstSeq,
                    in: info
                )
                tally.probedThrough = info.state.lastSeq
                quietMailboxes.record(.counted(tally), for: subject)
            }
            return finding
        }
    }

    private func findAfterProbes(
        from sequence: UInt64,
        of subject: String,
        in info: StreamInfo,
        until deadline: MonotonicInstant
    ) async throws(ReadFailure) -> Finding {
        var loadedThrough: UInt64 = 0
        for position in info.state.probePositions(from: sequence) where position > loadedThrough {
            guard let found = await probe(from: position, until: deadline) else {
                // Either a file is unreadable, or the rest of the stream was deleted.
                let last = try await get(.last(subject: partition.subjects), until: deadline)
                if let last, last.sequence < position { break }
                return try await findWithProof(from: sequence, of: subject, until: deadline)
            }
            loadedThrough = found
        }
        // Only a request that follows the probes counts, because a fault may have ended just before them.
        return try await get(.next(from: sequence, subject: subject), until: deadline).map(Finding.message) ?? .absent
    }

    /// Reads the stream's next message, and returns its sequence number; nil if NATS returns none.
    private func probe(from sequence: UInt64, until deadline: MonotonicInstant) async -> UInt64? {
        let request = probes.withLock { requests in
            if let request = requests[sequence] { return request }
            let request = Task<UInt64?, Never> { [self] in await sendProbe(from: sequence, until: deadline) }
            requests[sequence] = request
            return request
        }
        return await request.value
    }

    private func sendProbe(from sequence: UInt64, until deadline: MonotonicInstant) async -> UInt64? {
        let stored = try? await get(.next(from: sequence, subject: Self.anySubject), until: deadline)
        let forget: @Sendable () -> Void = { [self] in probes.withLock { $0[sequence] = nil } }
        if stored == nil {
            forget()
        } else {
            DispatchQueue.global().asyncAfter(deadline: .now() + Self.probeLifetime) { forget() }
        }
        return stored?.sequence
    }
}

extension StreamInfo.State {
    /// Two of NATS's files.
    private static let nearBytesMax: UInt64 = 16 << 20
    /// A file of 8 MiB has more than this many of the largest messages, so probes at this distance miss no file.
    private static let probeStrideMin: UInt64 = 4
    private static let probeIntervalsMax: UInt64 = 32

    /// The first and the last sequence number from `sequence` on, and multiples of a power of two between them, so that
    /// readers at different positions share their probes.
    func probePositions(from sequence: UInt64) -> [UInt64] {
        guard sequence <= lastSeq else { return [] }
        var step = Self.probeStrideMin
        while (lastSeq - sequence) / step >= Self.probeIntervalsMax { step *= 2 }
        let between = stride(from: (sequence / step + 1) * step, to: lastSeq, by: Int(step))
        return [sequence] + between + (sequence < lastSeq ? [lastSeq] : [])
    }

    /// Estimates the distance to the end from the mean size of a message.
    func isNearEnd(_ sequence: UInt64) -> Bool {
        guard messages > 0 else { return false }
        let following = min(messages, max(lastSeq + 1, sequence) - sequence)
        return following * (bytes / messages) <= Self.nearBytesMax
    }
}
