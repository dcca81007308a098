import Raft
import Storage

/// Whether to accept an RPC or reply from a member, based on its boot history.
enum PeerAdmission: Hashable, Sendable {
    case now
    /// Hear it once this node has recorded the member's latest start.
    case afterPersisting(Membership.Member)
    /// Never hear it: the member runs on an older directory or a copy. This start was made on another directory.
    case never(KnownBoot)
    /// Not now: the member's former process was heard only a moment ago, so one of them runs on a copy.
    case besideAnother
    /// Not now: another node leads, and has not introduced this process yet.
    case notIntroduced
}

/// The local state that a `PeerAdmission` depends on.
struct AdmissionContext {
    var own: NodeID
    var membership: Membership
    var leader: NodeID?
    /// Whether the member was heard within an election timeout, and nobody has reported it gone since.
    var isAlive: Bool
}

extension DataDirectory {
    /// Decides whether to hear a member.
    ///
    /// An older copy of a data directory has forgotten what its node promised since, and a copy beside the original
    /// would promise things twice. So nodes record each other's starts before they hear each other, and hear nobody who
    /// does not know of the start that was recorded last.
    ///
    /// - Parameters:
    ///   - starts: the starts of the sender; their count is zero if it does not say.
    ///   - request: what the sender asks; nil for an answer, which always comes from the process that is there now.
    func admission(
        of sender: MemberIdentity,
        _ boots: BootHistory,
        asking request: RPCRequest?,
        _ context: AdmissionContext
    ) -> PeerAdmission {
        guard boots.count > 0, let member = context.membership[sender.id], member.identity == sender else {
            return .now
        }
        switch standing(of: sender, boots) {
        case .current: return .now
        case .lacks(let start): return .never(start)
        case .news:
            guard let request else { return .afterPersisting(member) }
            if context.isAlive, recordedBoot(of: sender) != nil { return .besideAnother }
            return context.mayIntroduceItself(sender.id, by: request) ? .afterPersisting(member) : .notIntroduced
        }
    }
}

extension AdmissionContext {
    /// Whether a process may make itself known. If another node leads, that node does it, because it hears every member
    /// all the time. The leader, and who is about to lead, introduce themselves.
    fileprivate func mayIntroduceItself(_ sender: NodeID, by request: RPCRequest) -> Bool {
        guard let leader, leader != own, leader != sender else { return true }
        switch request {
        case .requestVote(let vote): return vote.isTransfer
        case .appendEntries, .heartbeat, .installSnapshot, .timeoutNow: return true
        case .readIndex: return false
        }
    }
}
