package import TandemBroker
package import TandemCoding
package import TandemConsumers
package import TandemRaft
package import TandemStorage

/// The result of applying the log: the content of a checkpoint or a snapshot.
package struct ReplicatedState: Equatable, Sendable {
    package var broker: Broker
    /// Empty on a witness.
    package private(set) var consumers = ConsumerState()
    /// Whether a record was ever applied. Until then, snapshots omit the consumer state.
    package private(set) var hasRecords = false

    package init(_ broker: Broker = Broker()) { self.broker = broker }

    /// Applies the next entry without decoding a message's content.
    package mutating func apply(_ entry: Entry) throws(ByteCodingError) {
        let index = entry.index.rawValue
        switch entry.kind {
        case .command where entry.payloadElsewhere: broker.recordMessage(at: index)
        case .command: broker.recordMessage(at: index, stamp: try Command.messageStamp(of: entry.payload))
        case .record where Carry.isCarry(entry.payload): apply(try Carry(payload: entry.payload), in: entry)
        case .record where !entry.payloadElsewhere:
            consumers.apply(try ConsumerRecord(body: RecordPayload.body(of: entry.payload)), at: index)
            hasRecords = true
            broker.advance(to: index, stamp: Command.stamp(of: entry.payload) ?? .zero)
        case .directive:
            let directive = try Directive(payload: entry.payload)
            broker.apply(directive, at: index)
            if case .forget(let last) = directive { consumers.forget(through: last) }
            broker.recordTerm(entry.term.rawValue)
        case .record, .membership, .noop:
            broker.advance(to: index)
            broker.recordTerm(entry.term.rawValue)
        }
    }

    /// Applies the next entry, whose payload is this carry.
    package mutating func apply(_ carry: Carry, in entry: Entry) {
        let stamp = Command.stamp(of: entry.payload) ?? .zero
        broker.apply(carry, at: entry.index.rawValue, term: entry.term.rawValue, stamp: stamp)
        consumers.remove(Removal(carry))
    }

    /// Applies the entries of the log that follow this state, through `last`.
    package mutating func replay(_ log: SegmentedLog, through last: LogIndex) throws {
        while case let next = LogIndex(broker.appliedIndex).next, next <= last {
            for entry in try log.entries(from: next, through: last, bytesMax: 1 << 20) { try apply(entry) }
        }
    }

    /// Makes this state wait for the carries that the log's snapshot needs. The state may be older than those carries.
    package mutating func awaitCarries(of directory: DataDirectory) throws(ByteCodingError) {
        guard let base = directory.base, case let snapshot = try Broker(base: base.state), snapshot.awaitedCarry != nil
        else { return }
        let applied = LogIndex(broker.appliedIndex)
        let term = directory.log.summary.term(at: applied) ?? base.entry.term
        broker.awaitCarries(of: snapshot, term: term.rawValue)
    }

    // MARK: Coding

    /// The encoded size of the only part of a snapshot that can be large.
    package var consumerBytes: Int { hasRecords ? consumers.encodedSize : 0 }

    package var checkpointBytes: Int { consumerBytes + broker.checkpointBytes }

    /// What a trim costs: it writes a snapshot and a checkpoint. Less than 1 MiB of the broker's state is negligible.
    package var trimBytes: Int { broker.checkpointBytes < 1 << 20 ? consumerBytes : checkpointBytes }

    private var section: [UInt8]? { hasRecords ? consumers.encoded : nil }

    package var encodedAsBase: [UInt8] { broker.base(consumers: section) }
    package var encodedAsCheckpoint: [UInt8] { broker.checkpoint(consumers: section) }

    /// - Parameter base: nil for a log that starts at entry 1.
    package init(base: [UInt8]?) throws(ByteCodingError) {
        self.init()
        if let base { broker = try Broker(base: base) { section throws(ByteCodingError) in try decode(section) } }
    }

    package init(checkpoint: [UInt8]) throws(ByteCodingError) {
        self.init()
        broker = try Broker(checkpoint: checkpoint) { section throws(ByteCodingError) in try decode(section) }
    }

    private mutating func decode(_ section: ArraySlice<UInt8>) throws(ByteCodingError) {
        consumers = try ConsumerState(decoding: section)
        hasRecords = true
    }

    /// The state to start from: the checkpoint if it is usable, otherwise the snapshot.
    package init(directory: DataDirectory) throws(ByteCodingError) {
        if let checkpoint = directory.recovered.checkpoint,
            checkpoint.entry.index >= (directory.base?.entry.index ?? .zero),
            let state = try? Self(checkpoint: checkpoint.state),
            state.broker.appliedIndex == checkpoint.entry.index.rawValue
        {
            self = state
            try awaitCarries(of: directory)
        } else {
            self = try Self(base: directory.base?.state)
        }
    }

    /// A snapshot's state for a witness, which must not get scheduled messages or push secrets.
    package static func withoutConsumers(_ base: [UInt8]) throws(ByteCodingError) -> [UInt8] {
        try Broker(base: base).encodedAsBase
    }

    /// Adopts a snapshot's state. That counts its definitions from zero, but readers must never see a version twice.
    package mutating func replace(with state: ReplicatedState) {
        let version = consumers.definitionVersion
        self = state
        consumers.definitionVersion = version + 1
    }
}
