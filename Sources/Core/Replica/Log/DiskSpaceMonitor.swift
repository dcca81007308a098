import TandemBroker
import TandemConsumers
package import TandemRaft
import TandemRetention
import TandemStateMachine
package import TandemStorage

/// Decides whether this node and its peers have enough disk space for a write.
///
/// Each kind of write stops early enough to leave space for the kinds below it, which free a full disk:
///
/// | Write | Leaves free |
/// |---|---|
/// | New messages | `carryHeadroom` and `recordHeadroom` |
/// | Follow-ups: dead letters, the messages of an ack, new consumers | `carryHeadroom` and half of `recordHeadroom` |
/// | Leases, nacks and other records | `carryHeadroom` |
/// | Acks, carries and directives | Nothing |
///
/// Leases and nacks are garbage once they are applied, so `ReserveRecovery` can always reclaim their space. Sizes are
/// compared with `DiskSpace.proposalBytes`, so each headroom takes twice its size on disk.
package final class DiskSpaceMonitor: ReplicaComponent, RetentionDisk {
    /// What a client's write stores. The cases are the rows of the table above.
    enum Purpose {
        case messages, followUp, record, release
    }

    let context: ReplicaContext
    let peers: RPCSender
    /// This node's disk space, as last reported by the log writer.
    private(set) var reportedSpace: DiskSpace
    var refusedWrite: RefusedWrite? { didSet { updateDiskSpace() } }
    /// The reported space, or none while a write of the primary is refused.
    package private(set) var diskSpace: DiskSpace
    /// Whether `measure` has found a shortage that the log writer may have missed, and whose end it would not report.
    private var hasMeasuredShortage = false
    /// When a write was last rejected for lack of space. Smaller writes may still fit.
    private var lastRefusal: (time: Instant, bytes: Int)?
    /// Until when a pass counts as making progress. See `isBackupOutOfSpace`.
    var passProgressEnd = Instant.zero
    private var nextTransfer = Instant.zero
    /// Space reserved for acks. Without it, `keep` consumers could not release messages to free a full disk.
    private var ackHeadroom = 0
    /// A segment and a half, because the survivors of a segment are carried before the trim that frees it. Small
    /// segments get a margin for snapshots, and for free space that is too small for another segment.
    var carryHeadroom: Int { segmentBytes / 4 * 3 + min(segmentBytes / 2, 2 << 20) + passGrowth / 2 }
    /// How much more disk space the log can take after a pass that removes nothing. Carries have headers, can need
    /// more segments than the original entries, and add a stub for each idempotency key.
    var passGrowth: Int { logBytes / 64 + segmentOverhead + keysWithoutStub * KeyStub.byteCount }
    private var keysWithoutStub = 0
    private var segmentOverhead = 0
    package var recordHeadroom: Int { ackHeadroom + segmentBytes / 4 + logBytes / 512 }
    /// It does not depend on retention rules, because an operator may add the first one when the disk is full.
    var headroom: Int { carryHeadroom + recordHeadroom }
    /// The size of the largest segment.
    package private(set) var segmentBytes = 0
    private var logBytes = 0
    /// The largest snapshot that space was reserved for.
    private var reservedStateBytes = 0

    /// The headroom while a `keep` consumer exists. It takes 16 MiB of disk, because proposals may use only half.
    private static let keepHeadroom = 8 << 20
    /// The usual reserve file covers a snapshot of this size.
    private static let smallStateBytes = 256 << 10

    init(peers: RPCSender) {
        context = peers.context
        self.peers = peers
        reportedSpace = peers.context.directory.diskSpace
        diskSpace = reportedSpace
        measureLog()
    }

    func update(_ reported: DiskSpace) {
        reportedSpace = reported
        hasMeasuredShortage = false
        reviewRefusedWrite()
        updateDiskSpace()
        measureLog()
    }

    /// Reads the space without the log writer, which does not watch an idle disk with plenty of it.
    func measure() {
        update(context.directory.diskSpace)
        hasMeasuredShortage = !reportedSpace.hasPlenty
    }

    private func updateDiskSpace() {
        let diskSpace = refusedWrite == nil ? reportedSpace : reportedSpace.exhausted
        if self.diskSpace.acceptsProposals, !diskSpace.acceptsProposals {
            let reason = diskSpace.lacking ?? (diskSpace.lacksInodes ? "No inodes are left." : "The disk is full.")
            shell.log(.error, "temporarily rejecting client writes", ["reason": "\(reason)"])
        } else if !self.diskSpace.acceptsProposals, diskSpace.acceptsProposals {
            shell.log(.notice, "accepting client writes again", [:])
        }
        self.diskSpace = diskSpace
    }

    func update(for state: ReplicatedState) {
        ackHeadroom = state.consumers.hasKeepingConsumer ? Self.keepHeadroom : 0
        guard state.consumerBytes > max(reservedStateBytes, Self.smallStateBytes) else { return }
        reservedStateBytes = Self.bytesToReserve(for: state)
        renewReserve()
    }

    /// The size of a snapshot of this state, with a margin for its growth.
    static func bytesToReserve(for state: ReplicatedState) -> Int { state.consumerBytes / 4 * 5 }

    /// Called with each periodic retention check.
    func tick(keysWithoutStub: Int) {
        self.keysWithoutStub = keysWithoutStub
        reviewRefusedWrite()
        measureLog()
        // A large log reserves more than what counts as plenty.
        if hasMeasuredShortage || (diskSpace.hasPlenty && isShortOfSpaceLocally) { measure() }
    }

    /// Updates `ReplicaContext.missedErasure`. While the shortage lasts, another erasure would fail too.
    func checkErasure(_ broker: Broker) {
        let contents = LogContents(broker)
        context.missedErasure = nil
        guard broker.compaction.options.eraseWithin != nil, !contents.isErasing, !context.isWitness,
            diskSpace.lacking == nil, fitsLocally(carryHeadroom)
        else { return }
        let deletable = log.possibleBeginning(through: LogIndex(contents.cutThrough)) ?? log.summary.base.index
        let isMissed = deletable.rawValue < broker.compaction.eraseThrough || context.directory.hasSkippedSegmentBreak
        if isMissed { context.missedErasure = broker.compaction.erasureIndex }
    }

    /// Whether any member needs the erasure at this index to be repeated.
    package func isErasureMissed(at index: UInt64) -> Bool {
        context.missedErasure == index
            || node.membership.members.contains { peers.reachability.missedErasures[$0.id] == index }
    }

    private func measureLog() {
        segmentBytes = log.largestSegmentBytes
        logBytes = log.bytes(after: 0, through: node.lastIndex.rawValue)
        segmentOverhead = log.overheadOfRewriting(logBytes)
    }

    package var hasPlenty: Bool { diskSpace.hasPlenty }

    /// Whether fewer than two segments are free for messages.
    package var isShortOfSpace: Bool { !fitsOnQuorum(headroom + segmentBytes) }

    /// Like `isShortOfSpace`, for this node's disk alone.
    package var isShortOfSpaceLocally: Bool { !fitsLocally(headroom + segmentBytes) }

    /// Whether a quarter of the space for records is used.
    package var isReserveLow: Bool { !fitsOnQuorum(carryHeadroom + recordHeadroom / 4 * 3) }

    /// Whether the space for carries is untouched.
    package var hasCarryReserve: Bool { fitsCarry(bytes: carryHeadroom) }

    /// How much the log can still grow on the disks that a commit needs.
    package var spareBytes: Int {
        let ofPeers = node.membership.voters.compactMap { peers.reachability.roomBytes[$0.id] }
        return 2 * ((ofPeers + [diskSpace.proposalBytes]).filter { fitsOnQuorum($0) }.max() ?? 0)
    }

    /// The other data voters whose lack of space refuses messages. Empty if this node lacks space itself.
    package var fullVoters: [NodeID] {
        let bytes = headroom + (recentlyRefusedBytes ?? 0)
        guard fitsLocally(bytes), !fitsClientWrite(bytes) else { return [] }
        let others = node.membership.voters.filter { $0.kind == .voter && $0.id != context.identity.id }
        return others.map(\.id).filter { peers.reachability.lacksSpace($0, for: bytes) }
    }

    /// Restores the disk space reserve. Also called after a trim, which may have used it up.
    func renewReserve() { if reservedStateBytes > 0 { shell.begin(.reserveSpace(stateBytes: reservedStateBytes)) } }

    /// Whether this node and enough other voters have the disk space to commit a write.
    package var hasSpaceForClients: Bool { fitsClientWrite(headroom) }

    /// Whether messages don't fit, or a write was rejected for lack of space in the last ten seconds.
    package var isRefusingWrites: Bool { !hasSpaceForClients || recentlyRefusedBytes != nil }

    private var recentlyRefusedBytes: Int? {
        lastRefusal.flatMap { now.since($0.time) < .seconds(10) ? $0.bytes : nil }
    }

    /// Whether a client's write fits, counting writes in flight. A write that overflows the disk would block the writes
    /// that free space.
    func hasSpace(for purpose: Purpose, bytes: Int) -> Bool {
        let reserve =
            switch purpose {
            case .messages: headroom
            // A follow-up is not garbage, but refusing it would stop a queue from draining.
            case .followUp: headroom - recordHeadroom / 2
            case .record: carryHeadroom
            case .release: 0
            }
        return fitsClientWrite(includingWritesInFlight(bytes) + reserve)
    }

    /// A carry must fit on the backup of a pair even if that is out of space, so that compaction never degrades a pair.
    package func fitsCarry(bytes: Int) -> Bool { fitsOnQuorum(includingWritesInFlight(bytes)) }

    private func includingWritesInFlight(_ bytes: Int) -> Int { node.uncommittedBytes + bytes + Entry.overhead }

    /// About how much space an operator must free on a data node, so that it can store what it lacks, and new messages.
    package func missingBytes(on member: NodeID) -> Int {
        let peer = node.status.peers.first { $0.id == member }
        guard let room = peer == nil ? diskSpace.proposalBytes : peers.reachability.roomBytes[member] else { return 0 }
        // A peer that has acknowledged nothing to this primary has shown the end of its log only by its rejections.
        let stored = peer.map { $0.match > .zero ? $0.match : $0.next.previous } ?? node.lastIndex
        let backlog = log.bytes(after: stored.rawValue, through: node.lastIndex.rawValue)
        let needed = backlog / 2 + headroom + max(segmentBytes, recentlyRefusedBytes ?? 0)
        return 2 * max(0, needed - room)
    }

    /// The minimum spare space of a transfer target. With less, its disk would soon be full too.
    private static let successorBytes = 8 << 20

    /// Records that a write did not fit. Returns a voter with enough space to take over leadership, if there is one.
    func recordRefusal(bytes: Int) -> NodeID? {
        lastRefusal = (now, includingWritesInFlight(bytes))
        let bytes = bytes + headroom
        guard !fitsLocally(node.uncommittedBytes + bytes) else { return nil }
        return chooseSuccessor(withSpaceFor: bytes + Self.successorBytes)
    }

    /// Called while compaction lacks space. This node may have filled its reserve for carries as a backup, and any
    /// voter that still has one can then free the disks.
    func chooseSuccessorForCompaction() -> NodeID? {
        fitsLocally(carryHeadroom) ? nil : chooseSuccessor(withSpaceFor: carryHeadroom)
    }

    private func chooseSuccessor(withSpaceFor bytes: Int) -> NodeID? {
        guard now >= nextTransfer else { return nil }
        let successor = node.membership.voters.first { voter in
            voter.kind == .voter && voter.id != context.identity.id && fits(bytes, on: voter.id)
        }
        guard let successor else { return nil }
        nextTransfer = now + settings.tuning.diskFullTransfer
        shell.log(.notice, "transferring leadership because the disk is full", ["to": "\(successor.id)"])
        return successor.id
    }

    /// Whether a peer has enough space that it would not have to give leadership back.
    func hasSpaceToLead(_ peer: NodeID) -> Bool { fits(headroom + Self.successorBytes, on: peer) }

    func fitsLocally(_ bytes: Int) -> Bool { diskSpace.acceptsProposals && bytes <= diskSpace.proposalBytes }

    /// Whether a peer recently reported enough space. The window allows for the longer idle heartbeat interval.
    private func fits(_ bytes: Int, on peer: NodeID) -> Bool {
        let silence = settings.raft.electionTimeout + settings.raft.idleHeartbeatInterval
        return peers.reachability.hasSpace(peer, for: bytes, heardWithin: max(.seconds(1), silence), now: now)
    }

    private func fitsClientWrite(_ bytes: Int) -> Bool {
        fitsOnQuorum(bytes) || (isBackupOutOfSpace && fitsOnQuorum(bytes, mayDegrade: true))
    }

    /// - Parameter mayDegrade: whether the witness of a pair may take the place of a backup that is still in sync.
    private func fitsOnQuorum(_ bytes: Int, mayDegrade: Bool = false) -> Bool {
        guard fitsLocally(bytes) else { return false }
        let membership = node.membership
        var withSpace = 1
        var isAnyFull = false
        for voter in membership.members where voter.kind != .learner && voter.id != context.identity.id {
            // A witness stores no messages, so it is no substitute for the backup's space. Writes would otherwise use
            // up the reserve that the backup needs for compaction.
            if voter.kind == .witness, node.commitsNeedBackup, !mayDegrade { continue }
            let needed = voter.kind == .witness ? 0 : bytes
            if fits(needed, on: voter.id) { withSpace += 1 }
            isAnyFull = isAnyFull || peers.reachability.lacksSpace(voter.id, for: needed)
        }
        // If no voter is known to be full, report space, so that the client gets a quorum error instead of a disk
        // error.
        return withSpace >= max(membership.quorum, settings.copiesMin) || !isAnyFull
    }
}
