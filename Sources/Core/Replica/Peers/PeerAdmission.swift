import TandemRaft
import TandemStorage

/// Whether to accept an RPC or reply from a member, based on its boot history.
enum PeerAdmission: Hashable, Sendable {
    case now
    /// Accept it after persisting the member's latest boot.
    case afterPersisting(Membership.Member)
    /// Reject it permanently: the member runs on a stale copy of its directory, which lacks the given boot.
    case never(KnownBoot)
    /// Reject it for now: the member's previous process was active a moment ago, so one of the two runs on a copy.
    case duplicateProcess
    /// Reject it for now: the member has a new boot, and only the leader can tell if its old process still runs.
    case notIntroduced
}

/// The local state that a `PeerAdmission` depends on.
struct AdmissionContext {
    var own: NodeID
    var membership: Membership
    var leader: NodeID?
    /// Whether the member was in contact within an election timeout, and has not refused a connection since.
    var isAlive: Bool
}

extension DataDirectory {
    /// Decides whether to accept an RPC or reply from a member.
    ///
    /// A stale copy of a data directory lacks its node's later votes and acknowledgements, and a copy that runs
    /// alongside the original could vote twice. Nodes therefore persist each other's boots before they accept RPCs, and
    /// reject a process whose history lacks the last recorded boot.
    ///
    /// - Parameters:
    ///   - boots: the sender's boots. The count is zero if the sender did not report them.
    ///   - request: the sender's request; nil for a reply, which always comes from the current process.
    func admission(
        of sender: MemberIdentity,
        _ boots: BootHistory,
        asking request: RPCRequest?,
        _ context: AdmissionContext
    ) -> PeerAdmission {
        guard boots.count > 0, let member = context.membership[sender.id], member.identity == sender else {
            return .now
        }
        switch compareBoots(of: sender, boots) {
        case .current: return .now
        case .lacks(let start): return .never(start)
        case .newBoot:
            guard let request else { return .afterPersisting(member) }
            if context.isAlive, recordedBoot(of: sender) != nil { return .duplicateProcess }
            return context.acceptsFirstContact(sender.id, by: request) ? .afterPersisting(member) : .notIntroduced
        }
    }
}

extension AdmissionContext {
    /// Whether to accept the first request from a peer's new boot. While a third node leads, only that node can tell if
    /// the peer's old process still runs. Requests from a leader or a transfer target are always accepted.
    fileprivate func acceptsFirstContact(_ sender: NodeID, by request: RPCRequest) -> Bool {
        guard let leader, leader != own, leader != sender else { return true }
        switch request {
        case .requestVote(let vote): return vote.isTransfer
        case .appendEntries, .heartbeat, .installSnapshot, .timeoutNow: return true
        case .readIndex: return false
        }
    }
}
