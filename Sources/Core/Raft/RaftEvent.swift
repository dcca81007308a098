/// An input to `RaftNode.step(_:now:)`.
package enum RaftEvent: Hashable, Sendable {
    /// A peer's request. It produces exactly one reply, which carries `token`. If the node ignores the request, for
    /// example from a removed member, `token` appears in `Ready.dropped` instead.
    case request(RPCRequest, from: MemberIdentity, epoch: Epoch = .initial, token: ReplyToken)
    /// A peer's reply.
    case reply(RPCReply, from: MemberIdentity, epoch: Epoch = .initial)
    /// A peer rejected this node's request because the peer is in another epoch.
    case otherEpoch(Epoch, from: MemberIdentity)
    /// A peer rejected this node's request because this node was removed.
    case removed(by: MemberIdentity)
    /// A request or its reply was lost. The peer may or may not have processed the request.
    /// `wasDeclined` means that the link works, but the peer did not take the request, as when its disk is full.
    case undelivered(to: NodeID, lane: RPCRequest.Lane, wasDeclined: Bool = false)
    /// The peer's host refused the connection.
    case refused(NodeID)
    /// The network's round-trip time to a peer, which sizes its window of appends. Zero closes the window.
    case roundTrip(Duration, to: NodeID)
    /// A peer must get the leader's snapshot although its log has the same entries, so that it can delete them.
    case sendSnapshot(to: NodeID)
    /// A client proposes entries.
    case propose(Proposal)
    /// A client retries a write that is already committed and applied here. The result reports the number of copies,
    /// once there are at least `copies`.
    case confirm(Ticket, ClosedRange<LogIndex>, copies: Int)
    /// A client requests the index for a linearizable read.
    case read(Ticket)
    /// An operator requests a leadership transfer to the given voter or, if nil, the most up-to-date one.
    case transferLeadership(Ticket, to: NodeID?)
    /// An operator requests a membership change.
    case changeMembership(Ticket, MembershipChange)
    /// An operator forces this node to become the only voter.
    case promote(Ticket, Promotion)
    /// The shell has durably replaced the log with this one, as `RaftNode.membershipAwaitingSkip` asked.
    indirect case skippedIDs(RestoredState)
    /// The shell could not replace the log, which is unchanged.
    case didNotSkipIDs(reason: String)
    /// Every `Ready.persist` up to and including this token is durable.
    case persisted(PersistToken)
    /// A snapshot through this entry is durable. The entry is applied and ends a batch, so the log can be compacted
    /// through it.
    case trimmed(through: EntryID, chain: ChainValue)
    /// The index of the last corrupt entry on this node's disk; nil once all are repaired.
    case damaged(through: LogIndex?)
    /// Starts a campaign immediately. Used by the first voter of a new cluster.
    case campaign
    /// Sets whether this node lets others campaign first.
    case delayCampaigns(Bool)
    /// `Ready.deadline` has been reached.
    case deadline
}

/// Associates a client's request with its result. The shell chooses it, and Raft returns it unchanged.
package struct Ticket: Hashable, Sendable {
    package var rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// The sequence number of a disk write. Starts at 1 and has no gaps.
package struct PersistToken: Hashable, Comparable, Sendable {
    package var rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (left: PersistToken, right: PersistToken) -> Bool { left.rawValue < right.rawValue }
}

/// Entries to append atomically, at contiguous indexes.
package struct Proposal: Hashable, Sendable {
    package var ticket: Ticket
    /// One payload for each entry; at least one.
    package var payloads: [[UInt8]]
    /// The number of voters that must have the entries on disk before the result is reported. Values below a majority
    /// have no effect.
    package var copies: Int
    /// `command` or `directive`.
    package var kind: Entry.Kind
    /// The number of trailing payloads that have the kind `record` instead of `kind`.
    package var trailingRecords: Int

    package init(
        ticket: Ticket,
        payloads: [[UInt8]],
        copies: Int = 1,
        kind: Entry.Kind = .command,
        trailingRecords: Int = 0
    ) {
        self.ticket = ticket
        self.payloads = payloads
        self.copies = copies
        self.kind = kind
        self.trailingRecords = trailingRecords
    }

    func kind(at position: Int) -> Entry.Kind { position < payloads.count - trailingRecords ? kind : .record }
}
