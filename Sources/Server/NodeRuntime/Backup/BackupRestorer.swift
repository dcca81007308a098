import TandemBroker
import TandemCoding
import TandemConsumers
package import TandemFormat
import TandemRaft
import TandemStateMachine
package import TandemStorage

/// What a backup contains.
package struct BackupSummary: Sendable {
    package var header: BackupHeader
    package var messages: Int
    package var consumers: Int
    package var scheduled: Int
    package var recurring: Int
    package var hooks: Int
    package var retention: RetentionPause
    /// How many push consumers a restore pauses.
    package var pushes: Int
    /// Whether the saved node was catching up from a snapshot, so that messages of any age may be missing.
    package var lacksCarries: Bool
    /// New ids are greater than this one. Nil if the backup was only verified, or if the format can't skip ids.
    package var skippedThrough: UInt64?
}

/// Verifies a backup by replaying it, and can write it as the log of a new cluster with a single voter.
///
/// Entries keep their indexes, terms and payloads. Membership entries name the old cluster, so the restore replaces the
/// first one and turns the others into no-ops. This changes all chain values. Finally, it skips the ids that the old
/// cluster, or an earlier restore of the same file, may have assigned.
package struct BackupRestorer {
    package private(set) var parser = BackupParser()
    private let directory: DataDirectory?
    private let url: String
    private let formatMax: Format
    private let cluster = ClusterID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
    private var state = ReplicatedState()
    /// The parts of the snapshot; nil once it is complete.
    private var snapshot: [UInt8]? = []
    private var last = EntryID.zero
    private var (originalChain, chain) = (ChainValue.empty, ChainValue.empty)
    private var unwritten: [Entry] = []
    private var unwrittenBytes = 0
    private var lacksCarries = false
    private var writes: UInt64 = 0

    private static let writeBytes = 2 << 20

    /// - Parameters:
    ///   - directory: a new data directory; nil only verifies.
    ///   - url: the address of its node.
    ///   - formatMax: the format of the new cluster. A backup in a later one is refused.
    package init(into directory: DataDirectory? = nil, url: String = "", formatMax: Format = .latest) {
        self.directory = directory
        self.url = url
        self.formatMax = formatMax
    }

    /// - Throws: `BackupError` or `StorageError`.
    package mutating func read(_ bytes: [UInt8]) throws {
        do {
            for frame in try parser.read(bytes) where frame.kind != .header {
                if frame.kind == .state {
                    snapshot?.append(contentsOf: frame.payload)
                    continue
                }
                if let header = parser.header, let snapshot = snapshot.take() { try begin(header, snapshot) }
                try replay(frame.payload)
            }
        } catch let error as ByteCodingError {
            throw BackupError.corrupt("\(error), after entry \(last.index)")
        }
    }

    /// Call this at the end of the input. The data is durable on return.
    package mutating func finish() throws -> BackupSummary {
        let header = try parser.finish()
        guard last.index.rawValue == header.lastIndex, last != .zero else {
            throw BackupError.corrupt("entries are missing")
        }
        guard state.broker.awaitedCarry == nil else { throw BackupError.corrupt("carried messages are missing") }
        let pause = state.consumers.recordPausingPushes
        var summary = BackupSummary(
            header: header,
            messages: max(0, Int(state.broker.messageCount) - state.consumers.deleted.count),
            consumers: state.consumers.consumerCount,
            scheduled: state.consumers.scheduledCount,
            recurring: state.consumers.recurring.count,
            hooks: state.consumers.hooks.count,
            retention: RetentionPause(state.broker),
            pushes: pause?.changes.count ?? 0,
            lacksCarries: lacksCarries
        )
        // Disable retention and pushes: an age limit would empty an old backup, and a trial restore must not call
        // webhooks.
        if !summary.retention.isEmpty {
            for payload in summary.retention.directives { try append(.directive, payload) }
        }
        if let pause {
            var payload = RecordPayload.unstamped(pause.body)
            Command.stamp(&payload, with: state.broker.latestStamp)
            try append(.record, payload)
        }
        try write()
        guard let directory else { return summary }
        if let target = try directory.skipIDs(from: state, consumingLog: true) {
            summary.skippedThrough = target
            state = try ReplicatedState(base: directory.base?.state)
            try state.replay(directory.log, through: directory.log.summary.last.index)
        }
        let log = directory.log.summary
        directory.keepCheckpoint(at: log.last, chain: log.lastChain) { [state] in state.encodedAsCheckpoint }
        return summary
    }

    private mutating func begin(_ header: BackupHeader, _ snapshot: [UInt8]) throws {
        guard header.format <= formatMax else { throw BackupError.aboveMaxFormat(header.format.rawValue) }
        state = try ReplicatedState(base: snapshot.isEmpty ? nil : snapshot)
        guard state.broker.appliedIndex == header.base.index.rawValue else {
            throw BackupError.corrupt("its snapshot does not match its header")
        }
        last = header.base
        originalChain = header.baseChain
        chain = header.baseChain
        guard let directory else { return }
        // Start a new epoch, which tells resuming subscribers that the messages after the backup are lost.
        let epoch = Epoch(
            number: header.epoch + 1,
            id: .random(in: 1 ... .max),
            parent: 0,
            fork: LogIndex(header.lastIndex)
        )
        let identity = directory.identity
        let member = Membership.Member(id: identity.node, kind: .voter, incarnation: identity.incarnation, url: url)
        let membership = Membership([member], epoch: epoch, format: formatMax)
        try directory.adopt(cluster: cluster, bootstrap: MembershipCoding.encode(membership, cluster: cluster))
        if last.index > .zero { try write(Snapshot(last: last, chain: chain, membership: membership, state: snapshot)) }
    }

    private mutating func replay(_ payload: [UInt8]) throws {
        guard let entries = EntryCoding.decode(payload[...]), entries.last?.continues != true else {
            throw ByteCodingError("invalid entries")
        }
        for entry in entries {
            guard entry.index == last.index.next, entry.term >= last.term, !entry.payloadElsewhere,
                entry.follows(originalChain)
            else { throw ByteCodingError("the log has a gap") }
            originalChain = entry.chain
            if entry.index == 1, let bootstrap = directory?.identity.bootstrap {
                try append(.membership, bootstrap, like: entry)
            } else if entry.kind == .membership {
                try append(.noop, [], like: entry)
            } else {
                try append(entry.kind, entry.payload, like: entry)
            }
        }
        unwrittenBytes += payload.count
        if unwrittenBytes >= Self.writeBytes { try write() }
    }

    private mutating func append(_ kind: Entry.Kind, _ payload: [UInt8], like original: Entry? = nil) throws {
        let id = original?.id ?? EntryID(term: last.term, index: last.index.next)
        let entry = Entry(id: id, kind: kind, continues: original?.continues ?? false, payload: payload, after: chain)
        if let awaited = state.broker.awaitedCarry, id.term.rawValue > awaited.term { lacksCarries = true }
        try state.apply(entry)
        (last, chain) = (id, entry.chain)
        unwritten.append(entry)
    }

    private mutating func write(_ snapshot: Snapshot? = nil) throws {
        writes += 1
        let vote = HardState(term: last.term, vote: nil)
        try directory?.persist([
            Persist(token: PersistToken(writes), hardState: vote, install: snapshot, entries: unwritten)
        ])
        (unwritten, unwrittenBytes) = ([], 0)
    }
}
