import Raft
import Storage

/// What to do with a message from a member, judged by the known starts of its node.
enum Hearing: Hashable, Sendable {
    case now
    /// Hear it once this node has recorded the member's latest start.
    case onceNoted(Membership.Member)
    /// Never hear it: the member runs on an older directory or a copy. This start was made on another directory.
    case never(KnownStart)
    /// Not now: the member's former process was heard only a moment ago, so one of them runs on a copy.
    case besideAnother
    /// Not now: another node leads, and has not introduced this process yet.
    case notIntroduced
}

/// What a node knows when it decides whether to hear a member.
struct HearingContext {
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
    func hearing(
        of sender: MemberIdentity,
        _ starts: StartHistory,
        asking request: RPCRequest?,
        _ context: HearingContext
    ) -> Hearing {
        guard starts.count > 0, let member = context.membership[sender.id], member.identity == sender else {
            return .now
        }
        switch standing(of: sender, starts) {
        case .current: return .now
        case .lacks(let start): return .never(start)
        case .news:
            guard let request else { return .onceNoted(member) }
            if context.isAlive, knownStart(of: sender) != nil { return .besideAnother }
            return context.mayIntroduceItself(sender.id, by: request) ? .onceNoted(member) : .notIntroduced
        }
    }
}

extension HearingContext {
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
