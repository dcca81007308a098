package import TandemFormat
package import TandemRaft
package import TandemSimulatedDisk

/// A fault, or the end of one.
package enum InjectedFault: Hashable, Sendable {
    /// Kills the process, like `kill -9`. With `power`, the machine loses power, and unsynced writes may be lost. The
    /// current write first completes `operations` disk operations.
    case crash(NodeID, power: PowerLossEffect?, operations: Int)
    /// Like `crash`, but during the nth disk operation of any kind from now. The process restarts automatically.
    case trap(NodeID, power: PowerLossEffect?, operation: Int)
    case start(NodeID)
    /// Suspends the process, like `SIGSTOP`.
    case pause(NodeID)
    case resume(NodeID)
    /// Drops all traffic from the first node to the second.
    case cut(NodeID, NodeID)
    case restoreLink(NodeID, NodeID)
    /// Drops the requests of this node that have more bytes of entries or state, like a wrong MTU. 0 ends the fault.
    case narrowLinks(NodeID, Int)
    /// Temporarily changes a network or disk knob.
    case set(Setting, Int)
    /// Each write takes this much longer, in microseconds.
    case slowDisk(NodeID, Int)
    /// Half of the writes take this much longer, in microseconds.
    case erraticDisk(NodeID, Int)
    /// Writes never complete.
    case hangDisk(NodeID)
    /// The disk is full.
    case fillDisk(NodeID)
    /// Restores the disk's normal speed and free space.
    case healDisk(NodeID)
    /// The nth disk operation from now fails with an I/O error.
    case failDisk(NodeID, operation: Int)
    /// The nth disk operation from now fails as if the disk were full.
    case crowdDisk(NodeID, operation: Int)
    /// The nth disk operation from now fails if it needs a file descriptor.
    case lackFile(NodeID, operation: Int)
    /// The wall clock jumps by this many milliseconds.
    case jumpClock(NodeID, Int)
    /// The monotonic clock drifts by this many parts per million.
    case rateClock(NodeID, Int)
    /// An operator transfers leadership to this node or, if nil, to the most up-to-date voter.
    case transfer(NodeID?)
    /// The disk is replaced by an empty one while the process is down.
    case wipe(NodeID)
    /// Zeroes synced entries at the end of the log while the process is down.
    case loseTail(NodeID)
    /// Copies the data directory while the process is down. Restoring the copy loses later votes and entries.
    case backUp(NodeID)
    case restore(NodeID)
    /// Flips a bit in the written data, unless that would destroy the cluster's last copy.
    case flip(NodeID, FlipTarget, Int)

    /// The file in which a bit flips: a segment, a copy of the vote or snapshot, or a file that can be rebuilt.
    package enum FlipTarget: String, CaseIterable, Sendable {
        case log, vote, base, derived
    }
    /// An operator force-promotes this node, retrying until that succeeds or is no longer allowed.
    case promote(NodeID, PromotionPolicy = .full)
    /// Restarts the process at a new address. `swap` exchanges the addresses of two processes.
    case move(NodeID)
    case swap(NodeID, NodeID)
    /// Restarts the process with a release that reads this format.
    case install(NodeID, Format)
    /// Starts a copy of this node's directory alongside the original.
    case copy(NodeID)
    /// Requests a membership change.
    case membership(MemberEvent)

    /// Whether a disk loses everything, or its latest contents.
    var losesDisk: Bool { kind == .wipe || kind == .rollback || kind == .lostTail }

    /// The knobs that a fault can change.
    package enum Setting: String, CaseIterable, Sendable {
        case lossPermille, duplicatePermille, delaySpikePermille, diskSpikePermille
    }
}

/// The precautions that a simulated operator takes before a forced promotion.
package enum PromotionPolicy: String, Hashable, Sendable {
    /// Never promotes a node that has missed another promotion, and accepts no loss.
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

/// The kinds of faults. Each seed selects some of them, and the shrinker removes them one by one.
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
    case narrowLinks, lostTail

    /// Whether the kind is generated separately from the others.
    var isDrawnSeparately: Bool {
        [.membership, .promotion, .crowdedDisk, .lackingFile, .move, .copy, .release, .narrowLinks, .lostTail].contains(
            self
        )
    }

    /// Whether the fault is injected only if the other disks can compensate for it.
    var isConditional: Bool { [.wipe, .rollback, .flip, .copy, .lostTail].contains(self) }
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
        case .narrowLinks(_, let bytes): bytes == 0 ? nil : .narrowLinks
        case .loseTail: .lostTail
        case .set(_, 0): nil
        case .set(.lossPermille, _): .loss
        case .set(.duplicatePermille, _): .duplication
        case .set(.delaySpikePermille, _): .delay
        case .set(.diskSpikePermille, _): .slowDisk
        case .slowDisk, .erraticDisk: .slowDisk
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
        case .start, .resume, .restoreLink, .healDisk, .backUp: nil
        }
    }

    /// The nodes that the fault affects. Empty if it is not specific to a node.
    package var nodes: [NodeID] {
        switch self {
        case .crash(let id, _, _), .trap(let id, _, _), .start(let id), .pause(let id), .resume(let id),
            .slowDisk(let id, _), .hangDisk(let id), .fillDisk(let id), .healDisk(let id), .failDisk(let id, _),
            .crowdDisk(let id, _), .lackFile(let id, _), .jumpClock(let id, _), .rateClock(let id, _), .wipe(let id),
            .flip(let id, _, _), .promote(let id, _), .narrowLinks(let id, _), .loseTail(let id),
            .backUp(let id), .restore(let id), .move(let id), .copy(let id), .install(let id, _),
            .erraticDisk(let id, _):
            [id]
        case .cut(let from, let to), .restoreLink(let from, let to), .swap(let from, let to): [from, to]
        case .transfer(let id): id.map { [$0] } ?? []
        case .membership(.join(let id, _, _, _)): [id]
        case .membership, .set: []
        }
    }
}
