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
    /// continues far from the end. It also grows for a reader that it can't serve, so that it serves her next poll.
    ///
    /// - Returns: the sequence number to read next; nil if the range has reached the end.
    mutating func nextSequence(for start: UInt64, in state: StreamInfo.State) -> UInt64? {
        let current = sequences.flatMap { state.isNearEnd($0.upperBound) ? $0 : nil }
        var wanted = state.isNearEnd(start) ? start : state.lastSeq + 1
        if wanted < current?.lowerBound ?? .max {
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
    /// One of NATS's files, which is what the other proof of absence can cost.
    private static let nearBytesMax: UInt64 = 8 << 20

    /// Estimates the distance to the end from the mean size of a message. It decides only the cost of a read.
    fileprivate var firstNearEnd: UInt64 {
        let meanBytes: UInt64 = bytes / max(messages, 1)
        let count: UInt64 = Self.nearBytesMax / max(meanBytes, 1)
        return min(messages, lastSeq) <= count ? 1 : lastSeq + 1 - count
    }

    func isNearEnd(_ sequence: UInt64) -> Bool { messages > 0 && sequence >= firstNearEnd }
}
