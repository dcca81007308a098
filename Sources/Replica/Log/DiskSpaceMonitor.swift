package import Raft
package import Storage

/// Decides whether this node and its peers have enough disk space for a write.
package final class DiskSpaceMonitor: ReplicaComponent {
    let context: ReplicaContext
    private let peers: RPCSender
    /// This node's disk space, as last reported by the log writer.
    package private(set) var room: Room
    /// When a write was last refused for lack of space. Smaller writes may still fit.
    package private(set) var lastRefusal: Instant?
    private var nextTransfer = Instant.zero

    init(peers: RPCSender) { (context, self.peers, room) = (peers.context, peers, peers.context.directory.room) }

    func update(_ room: Room) {
        if self.room.acceptsProposals, !room.acceptsProposals {
            let reason = room.lacking ?? "The disk is full."
            shell.log(.error, "client writes are refused for now", ["reason": "\(reason)"])
        } else if !self.room.acceptsProposals, room.acceptsProposals {
            shell.log(.notice, "client writes are taken again", [:])
        }
        self.room = room
    }

    /// Whether this node and enough other voters have room on their disks for a write to be committed.
    package var hasRoomForClients: Bool { hasRoom(for: 0) }

    /// Counts what is already on its way: a write that finds no room would hold up the entries that free some.
    func hasRoom(for write: ClientWrite) -> Bool {
        hasRoom(for: write.payloads.reduce(node.uncommittedBytes) { $0 + $1.count + Entry.overhead })
    }

    private func hasRoomHere(for bytes: Int) -> Bool { room.acceptsProposals && bytes <= room.proposalBytes }

    /// A disk with less room than this is full too soon to become the primary's.
    private static let successorBytes = 8 << 20

    /// Records that a write did not fit. Returns a voter to transfer leadership to, if that one has the space.
    func recordRefusal(bytes: Int) -> NodeID? {
        lastRefusal = now
        guard !hasRoomHere(for: node.uncommittedBytes + bytes), now >= nextTransfer else { return nil }
        let successor = node.membership.voters.first { voter in
            voter.kind == .voter && voter.id != context.identity.id
                && hasRoom(voter.id, for: bytes + Self.successorBytes)
        }
        guard let successor else { return nil }
        nextTransfer = now + settings.paces.roomHandOver
        shell.log(.notice, "handing over, because this node's disk is full", ["to": "\(successor.id)"])
        return successor.id
    }

    /// Whether a peer has said lately that it has room. With rare heartbeats, nobody says it often.
    private func hasRoom(_ peer: NodeID, for bytes: Int) -> Bool {
        let silence = settings.raft.electionTimeout + settings.raft.idleHeartbeatInterval
        return peers.reachability.hasRoom(peer, for: bytes, heardWithin: max(.seconds(1), silence), now: now)
    }

    private func hasRoom(for bytes: Int) -> Bool {
        guard hasRoomHere(for: bytes) else { return false }
        let membership = node.membership
        var (withRoom, isAnyFull) = (1, false)
        for voter in membership.members where voter.kind != .learner && voter.id != context.identity.id {
            // A witness keeps no messages.
            let needed = voter.kind == .witness ? 0 : bytes
            if hasRoom(voter.id, for: needed) { withRoom += 1 }
            isAnyFull = isAnyFull || peers.reachability.lacksRoom(voter.id, for: needed)
        }
        // If too few voters are heard at all, the node reports that instead of a full disk.
        return withRoom >= membership.quorum || !isAnyFull
    }
}
