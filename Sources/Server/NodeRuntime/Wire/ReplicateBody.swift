import TandemCoding
package import TandemRaft

/// The body of `POST /replicate`: entries or a heartbeat.
package struct ReplicateBody: WireObject {
    package struct Append: WireObject {
        package var term: Term
        package var previousTerm: Term
        package var previousIndex: LogIndex
        package var previousChain: ChainValue?
        package var commit: LogIndex
        /// Always nil. It keeps the later fields in their places in a `CompactFrame`.
        package var entries: [UInt8]?
        /// How many bytes of entries follow, in `EntryCoding`.
        package var entryBytes: Int?
    }

    package struct Heartbeat: WireObject {
        package var term: Term
        package var commit: LogIndex
        /// The sender's commit index.
        package var leaderCommit: LogIndex?
        package var round: UInt64
        /// The extra delay before the next heartbeat, in microseconds; absent if zero.
        package var pause: UInt64?
        /// A position in the sender's log, for the receiver to compare with its own.
        package var mark: HistoryMark?
        /// `open`, `majority` or `nobody`: the result of comparing `mark` with the other voters' logs.
        package var verdict: String?
    }

    package var append: Append?
    package var heartbeat: Heartbeat?

    /// The longest valid pause, in microseconds. A larger value is corrupt, and must not delay a failover.
    private static let pauseMax: UInt64 = 1_000_000
}

/// The response body of `POST /replicate`.
package struct ReplicateReplyBody: WireObject {
    package struct Append: WireObject {
        package var term: Term
        /// The log is durable and matches the sender's up to this index. Absent after a conflict.
        package var match: LogIndex?
        package var rejected: LogIndex?
        package var hintTerm: Term?
        package var hintIndex: LogIndex?
    }

    package var append: Append?
    package var heartbeat: Heartbeat.Reply?
}

extension ReplicateBody {
    init(_ append: AppendEntries) {
        self.append = Append(
            term: append.term,
            previousTerm: append.previous.term,
            previousIndex: append.previous.index,
            previousChain: append.previousChain,
            commit: append.commit,
            entryBytes: EntryCoding.size(of: append.entries)
        )
    }

    init(_ heartbeat: TandemRaft.Heartbeat) {
        self.heartbeat = Heartbeat(
            term: heartbeat.term,
            commit: heartbeat.commit,
            leaderCommit: heartbeat.leaderCommit,
            round: heartbeat.round,
            pause: heartbeat.pause > .zero ? heartbeat.pause.wholeNanoseconds / 1000 : nil,
            mark: heartbeat.mark,
            verdict: heartbeat.mark == nil ? nil : heartbeat.verdict.rawValue
        )
    }

    /// The request in this body; nil if the body is invalid.
    ///
    /// - Parameter bytes: the bytes after the JSON.
    func request(followedBy bytes: ArraySlice<UInt8> = []) -> RPCRequest? {
        guard append?.entryBytes.map({ $0 == bytes.count }) ?? bytes.isBlank else { return nil }
        switch (append, heartbeat) {
        case (let append?, nil):
            guard append.entryBytes != nil, let entries = EntryCoding.decode(bytes) else { return nil }
            return .appendEntries(
                AppendEntries(
                    term: append.term,
                    previous: EntryID(term: append.previousTerm, index: append.previousIndex),
                    previousChain: append.previousChain,
                    entries: entries,
                    commit: append.commit
                )
            )
        case (nil, let heartbeat?):
            guard let verdict = HistoryVerdict(rawValue: heartbeat.verdict ?? HistoryVerdict.open.rawValue)
            else { return nil }
            return .heartbeat(
                TandemRaft.Heartbeat(
                    term: heartbeat.term,
                    commit: heartbeat.commit,
                    leaderCommit: heartbeat.leaderCommit,
                    round: heartbeat.round,
                    pause: .microseconds(min(heartbeat.pause ?? 0, Self.pauseMax)),
                    mark: heartbeat.mark,
                    verdict: verdict
                )
            )
        case (nil, nil), (.some, .some):
            return nil
        }
    }
}

extension ReplicateReplyBody {
    init(_ reply: AppendEntries.Reply) {
        switch reply.outcome {
        case .accepted(let match):
            append = Append(term: reply.term, match: match)
        case .conflict(let rejected, let hint):
            append = Append(term: reply.term, rejected: rejected, hintTerm: hint.term, hintIndex: hint.index)
        }
    }

    init(_ reply: Heartbeat.Reply) { heartbeat = reply }

    /// The reply in this body; nil if the body is invalid.
    var reply: RPCReply? {
        switch (append, heartbeat) {
        case (let append?, nil): append.outcome.map { .appendEntries(.init(term: append.term, outcome: $0)) }
        case (nil, let heartbeat?): .heartbeat(heartbeat)
        case (nil, nil), (.some, .some): nil
        }
    }
}

extension ReplicateReplyBody.Append {
    fileprivate var outcome: AppendEntries.Reply.Outcome? {
        if let match { return .accepted(match: match) }
        guard let rejected, let hintTerm, let hintIndex else { return nil }
        return .conflict(rejected: rejected, hint: EntryID(term: hintTerm, index: hintIndex))
    }
}
