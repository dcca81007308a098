package import Raft
package import SimulatedDisk

/// A fault, or the end of one.
package enum InjectedFault: Hashable, Sendable {
    /// The process ends, as by `kill -9`. With `power` the whole machine does, and unsynced writes may be lost. The
    /// current write completes this many of its disk operations.
    case crash(NodeID, power: PowerLossEffect?, operations: Int)
    /// The same, in the disk operation with this number from now on, whatever it belongs to. The process starts again
    /// by itself.
    case trap(NodeID, power: PowerLossEffect?, operation: Int)
    case start(NodeID)
    /// The process stops running, as by `SIGSTOP`.
    case pause(NodeID)
    case resume(NodeID)
    /// Nothing gets from the first to the second node.
    case cut(NodeID, NodeID)
    case restoreLink(NodeID, NodeID)
    /// Changes one of the knobs of the network or the disks for a while.
    case set(Setting, Int)
    /// Each write takes this much longer, in microseconds.
    case slowDisk(NodeID, Int)
    /// Writes begin and never end.
    case hangDisk(NodeID)
    /// The disk has no more room.
    case fillDisk(NodeID)
    /// The disk has its usual speed again, and room.
    case easeDisk(NodeID)
    /// The disk operation with this number from now on reports an error.
    case failDisk(NodeID, operation: Int)
    /// The disk operation with this number from now on finds no room, even if there is some.
    case crowdDisk(NodeID, operation: Int)
    /// The operation with this number from now on finds no free file descriptor, if it needs one.
    case lackFile(NodeID, operation: Int)
    /// The wall clock jumps by this many milliseconds.
    case jumpClock(NodeID, Int)
    /// The monotonic clock runs faster or slower, by parts in a million.
    case rateClock(NodeID, Int)
    /// An operator asks the leader to hand over: to this node, or to the one that lacks least.
    case transfer(NodeID?)
    /// The disk is replaced by an empty one while the process is down.
    case wipe(NodeID)
    /// The data directory is copied while the process is down. When the copy is put back later, it lacks later
    /// promises.
    case backUp(NodeID)
    case restore(NodeID)
    /// A bit flips in one of the written bytes. Nothing happens if that would cost the cluster its last copy.
    case flip(NodeID, FlipTarget, Int)

    /// The file in which a bit flips: a segment, a copy of the vote, a copy of the base, or a file that can be made
    /// again.
    package enum FlipTarget: String, CaseIterable, Sendable {
        case log, vote, base, derived
    }
    /// An operator asks this node to go on alone, until it does or must not.
    case promote(NodeID, PromotionPolicy = .full)
    /// The process is started again at another address, or two processes at each other's.
    case move(NodeID)
    case swap(NodeID, NodeID)
    /// The process is started again with a release that reads this format.
    case install(NodeID, Format)
    /// The copy of this node's directory is started beside it.
    case copy(NodeID)
    /// Somebody wants another membership.
    case membership(MemberEvent)

    /// Whether a disk loses everything, or its latest contents.
    var losesDisk: Bool { kind == .wipe || kind == .rollback }

    /// The knobs that a fault can change.
    package enum Setting: String, CaseIterable, Sendable {
        case lossPermille, duplicatePermille, delaySpikePermille, diskSpikePermille
    }
}

/// The precautions that a simulated operator takes before a forced promotion.
package enum PromotionPolicy: String, Hashable, Sendable {
    /// Never promotes a node beside another promoted one, and accepts no loss.
    case full
    /// Accepts the loss of entries that the node does not know to be committed.
    case acceptsLoss = "loss"
    /// Does not know about other promotions.
    case unaware = "apart"
}

/// A fault, and when it happens, in microseconds since the start.
package struct TimedFault: Hashable, Sendable {
    package var time: Int
    package var fault: InjectedFault

    package init(at time: Int, _ fault: InjectedFault) {
        self.time = time
        self.fault = fault
    }
}

/// The kinds of faults. A seed draws some of them, and the shrinker removes them one by one.
package enum FaultKind: String, CaseIterable, Hashable, Sendable {
    case crash, powerCut, trap, pause
    case cut, loss, duplication, delay
    case slowDisk, hungDisk, fullDisk, failedDisk
    case clockJump, clockRate
    case transfer
    case wipe, rollback, flip
    case membership
    case promotion
    case crowdedDisk, lackingFile
    case move, copy, release

    /// Whether the kind is drawn separately from the others.
    var isDrawnApart: Bool {
        [.membership, .promotion, .crowdedDisk, .lackingFile, .move, .copy, .release].contains(self)
    }

    /// Whether the fault happens only if other disks have what is lost.
    var isConditional: Bool { [.wipe, .rollback, .flip, .copy].contains(self) }
}

extension InjectedFault {
    /// The kind under which the fault is counted; nil if it only ends another.
    package var kind: FaultKind? {
        switch self {
        case .crash(_, nil, _): .crash
        case .crash: .powerCut
        case .trap: .trap
        case .pause: .pause
        case .cut: .cut
        case .set(_, 0): nil
        case .set(.lossPermille, _): .loss
        case .set(.duplicatePermille, _): .duplication
        case .set(.delaySpikePermille, _): .delay
        case .set(.diskSpikePermille, _): .slowDisk
        case .slowDisk: .slowDisk
        case .hangDisk: .hungDisk
        case .fillDisk: .fullDisk
        case .failDisk: .failedDisk
        case .crowdDisk: .crowdedDisk
        case .lackFile: .lackingFile
        case .jumpClock: .clockJump
        case .rateClock(_, let rate): rate == 0 ? nil : .clockRate
        case .transfer: .transfer
        case .wipe: .wipe
        case .restore: .rollback
        case .flip: .flip
        case .membership: .membership
        case .promote: .promotion
        case .move, .swap: .move
        case .copy: .copy
        case .install: .release
        case .start, .resume, .restoreLink, .easeDisk, .backUp: nil
        }
    }

    /// The nodes that the fault affects; nil if it affects the whole network.
    package var nodes: [NodeID] {
        switch self {
        case .crash(let id, _, _), .trap(let id, _, _), .start(let id), .pause(let id), .resume(let id),
            .slowDisk(let id, _), .hangDisk(let id), .fillDisk(let id), .easeDisk(let id), .failDisk(let id, _),
            .crowdDisk(let id, _), .lackFile(let id, _), .jumpClock(let id, _), .rateClock(let id, _), .wipe(let id),
            .flip(let id, _, _), .promote(let id, _),
            .backUp(let id), .restore(let id), .move(let id), .copy(let id), .install(let id, _):
            [id]
        case .cut(let from, let to), .restoreLink(let from, let to), .swap(let from, let to): [from, to]
        case .transfer(let id): id.map { [$0] } ?? []
        case .membership(.join(let id, _, _, _)): [id]
        case .membership, .set: []
        }
    }
}
