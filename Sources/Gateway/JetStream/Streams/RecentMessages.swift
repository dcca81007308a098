/// The subjects of all messages in one range near the end of a stream. It proves that a mailbox has no message there.
struct RecentMessages {
    struct Entry: Sendable {
        let sequence: UInt64
        /// A hash saves memory. After a collision, a mailbox only needs another proof.
        let subjectHash: Int

        init(sequence: UInt64, subject: String) {
            self.sequence = sequence
            subjectHash = subject.hashValue
        }
    }

    static let subjectsMax: Int = 200_000
    /// No read begins more than this many messages before the end.
    static let distanceMax: UInt64 = 256

    /// Every message in this range was read.
    private(set) var sequences: Range<UInt64>?
    /// Keyed by the hash of the subject.
    private var lastSequences: [Int: UInt64] = [:]

    func provesAbsence(of subject: String, in range: ClosedRange<UInt64>) -> Bool {
        guard let sequences, sequences.contains(range.lowerBound), sequences.contains(range.upperBound) else {
            return false
        }
        return lastSequences[subject.hashValue, default: 0] < range.lowerBound
    }

    /// Chooses where to read on, for a reader that needs the messages from `start` on. The range never begins or
    /// continues far from the end.
    ///
    /// - Returns: the sequence number to read next; nil if the range has reached the end, or can't serve the reader.
    mutating func nextSequence(for start: UInt64, in state: StreamInfo.State) -> UInt64? {
        let current = sequences.flatMap { $0.upperBound >= state.firstNearEnd ? $0 : nil }
        if start < current?.lowerBound ?? .max {
            guard start >= state.firstNearEnd else { return nil }
            var wanted = start
            if let first = current?.lowerBound, first <= state.lastSeq {
                // Doubling the range keeps a series of ever earlier readers from each downloading it again.
                let length: UInt64 = state.lastSeq + 1 - first
                wanted = min(wanted, max(first - min(first, length), state.firstNearEnd))
            }
            sequences = wanted..<wanted
            lastSequences = [:]
        }
        return sequences.flatMap { $0.upperBound <= state.lastSeq ? $0.upperBound : nil }
    }

    /// - Parameter entries: all messages from `start` up to the last entry, in order.
    mutating func add(_ entries: [Entry], from start: UInt64) {
        // The range may have begun again during the read.
        guard let known = sequences, known.upperBound == start, let last = entries.last else { return }
        for entry in entries { lastSequences[entry.subjectHash] = entry.sequence }
        var first = known.lowerBound
        while lastSequences.count > Self.subjectsMax {
            first += (last.sequence - first) / 2
            lastSequences = lastSequences.filter { $0.value >= first }
        }
        sequences = first..<last.sequence + 1
    }
}

extension StreamInfo.State {
    fileprivate var firstNearEnd: UInt64 { lastSeq + 1 - min(lastSeq, RecentMessages.distanceMax) }
}
