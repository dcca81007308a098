package import Raft
import Synchronization

/// The latest boot of a peer that this node has persisted.
package struct PeerBootRecord: Hashable, Sendable {
    package var peer: MemberIdentity
    package var start: KnownBoot
    /// The member as it was known then; nil in records of earlier releases.
    package var member: Membership.Member?

    package init(peer: MemberIdentity, start: KnownBoot) {
        self.peer = peer
        self.start = start
    }

    package init(_ member: Membership.Member, start: KnownBoot) {
        self.init(peer: member.identity, start: start)
        self.member = member
    }
}

/// The result of comparing a peer's boot history with its recorded boot.
package enum BootComparison: Hashable, Sendable {
    /// The process is the one that was recorded last.
    case current
    /// The node was started since, on the same directory. This must be recorded before the node is heard.
    case news
    /// The node does not know of this start, so it runs on an older directory or a copy, and may have lost what it
    /// promised.
    case lacks(KnownBoot)
}

extension DataDirectory {
    /// Records a member and its latest start, durably on return. This happens before this node first answers the member
    /// after either of them was started. So if a directory is put back from an older copy, or a copy runs beside it,
    /// every node that its node ever had an answer from notices. Waits for the disk only if there is something new.
    ///
    /// - Returns: `.current` or `.lacks`.
    package func persistPeer(_ member: Membership.Member, _ boots: BootHistory) throws(StorageError) -> BootComparison {
        let peer = member.identity
        let known = standing(of: peer, boots)
        guard known == .news else { return known }
        try guarded { state throws(StorageError) in
            // Another thread may have been faster.
            guard Self.standing(of: peer, boots, in: state.peers.boots) == .news else { return }
            var file = state.peers
            file.number += 1
            file.boots.removeAll { $0.peer == peer }
            file.boots.append(PeerBootRecord(member, start: boots.latest))
            try reserve.withSpace { () throws(StorageError) in try MirroredFile<PeersFile>(disk: disk).write(file) }
            state.peers = file
            published.withLock { $0.peerBoots = file.boots }
        }
        return standing(of: peer, boots)
    }

    /// Records that this directory is an older copy of its node's, or a copy beside it, so what the node promised since
    /// is lost. Durable on return: however often it is started, it takes part in nothing.
    package func persistOutdated() throws(StorageError) {
        let first = log.summary.last.index.next
        try guarded { state throws(StorageError) in
            try state.vote.writeOutdated(lostFrom: first)
            let lostFrom = state.vote.record.lostFrom
            published.withLock { published in
                published.lostFrom = lostFrom
                published.isOutdated = true
            }
        }
    }

    /// What a member's starts say about it, compared with those this node has recorded.
    package func standing(of peer: MemberIdentity, _ boots: BootHistory) -> BootComparison {
        published.withLock { Self.standing(of: peer, boots, in: $0.peerBoots) }
    }

    /// The latest recorded start of a member; nil if there is none.
    package func recordedBoot(of peer: MemberIdentity) -> KnownBoot? {
        published.withLock { $0.peerBoots.first { $0.peer == peer }?.start }
    }

    private static func standing(
        of peer: MemberIdentity,
        _ boots: BootHistory,
        in notes: [PeerBootRecord]
    ) -> BootComparison {
        guard let known = notes.first(where: { $0.peer == peer })?.start else { return .news }
        if boots.lacks(known) { return .lacks(known) }
        // A release without random numbers can only be judged by its count.
        return boots.count > known.count || known.id == 0 && boots.latest.id != 0 ? .news : .current
    }
}
