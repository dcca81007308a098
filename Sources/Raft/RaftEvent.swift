/// An input to `RaftNode.step(_:now:)`.
package enum RaftEvent: Hashable, Sendable {
    /// A request of a member. The answer carries `token`. Every request gets exactly one answer, unless its sender is
    /// not a member as far as this node knows: then it is listed in `Ready.dropped`.
    case request(RPCRequest, from: MemberIdentity, epoch: Epoch = .initial, token: ReplyToken)
    /// A member's answer.
    case reply(RPCReply, from: MemberIdentity, epoch: Epoch = .initial)
    /// A member refused to hear this node because the member is in another epoch.
    case otherEpoch(Epoch, from: MemberIdentity)
    /// A member refused to hear this node because this node was removed.
    case removed(by: MemberIdentity)
    /// A request or its answer was lost: whether the peer acted on it is not known.
    case undelivered(to: NodeID, lane: RPCRequest.Lane)
    /// The machine of `NodeID` answered that nobody listens there.
    case refused(NodeID)
    /// A client asks for entries to be appended.
    case propose(Proposal)
    /// A client repeats entries that are committed and applied here. It is answered with the number of copies, once
    /// there are `copies`.
    case confirm(Ticket, ClosedRange<LogIndex>, copies: Int)
    /// A client asks from which index on a read sees everything that was acknowledged before it.
    case read(Ticket)
    /// An operator asks the leader to hand over: to this voter; nil for whichever lacks least.
    case transferLeadership(Ticket, to: NodeID?)
    /// An operator asks the leader for another membership.
    case changeMembership(Ticket, MembershipChange)
    /// An operator lets this node go on alone.
    case promote(Ticket, Promotion)
    /// Everything handed out by `Ready.persist` up to and including this token is on disk.
    case persisted(PersistToken)
    /// A state that covers everything up to and including this entry is on disk. The entry is applied and ends a batch,
    /// so the entries up to it need not be kept.
    case trimmed(through: EntryID, chain: ChainValue)
    /// Some entries on this node's disk can't be read; this is the last of them. Nil: all can be read again.
    case damaged(through: LogIndex?)
    /// The first voter of a new cluster campaigns at once.
    case campaign
    /// Whether this node lets others campaign first.
    case hesitate(Bool)
    /// The time in `Ready.deadline` has come.
    case deadline
}

/// Ties a client's request to its settlement. Chosen by the shell, given back unchanged.
package struct Ticket: Hashable, Sendable {
    package var rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
}

/// Numbers the writes a node asks for, from 1, without gaps.
package struct PersistToken: Hashable, Comparable, Sendable {
    package var rawValue: UInt64

    package init(_ rawValue: UInt64) { self.rawValue = rawValue }

    package static func < (left: PersistToken, right: PersistToken) -> Bool { left.rawValue < right.rawValue }
}

/// Entries a client wants appended: all of them or none, with contiguous indexes.
package struct Proposal: Hashable, Sendable {
    package var ticket: Ticket
    /// One payload for each entry; at least one.
    package var payloads: [[UInt8]]
    /// How many voters must have the entries on disk before the proposal is settled. Numbers below a majority change
    /// nothing.
    package var copies: Int
    /// `command` or `directive`.
    package var kind: Entry.Kind
    /// How many of the last payloads are records instead.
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
