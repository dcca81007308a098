package import TandemRaft

/// Which peers can't be reached, and which disks are known to be full.
package final class Reachability {
    private var refusedAt = PeerMap<Instant>()
    private var heardAt = PeerMap<Instant>()
    /// The times of the first and last request in each peer's current run of failures.
    private var silence = PeerMap<(since: Instant, last: Instant)>()
    private var diskFull = PeerMap<Bool>()
    /// How many more bytes of entries each peer has disk space for.
    private(set) var roomBytes = PeerMap<Int>()
    /// What each peer last reported as its `ReplicaContext.missedErasure`.
    var missedErasures = PeerMap<UInt64>()
    var isDiskSlow = PeerMap<Bool>()

    /// How long a peer counts as down after a refused connection.
    static let refusalLifetime = Duration.seconds(1)
    /// A peer counts as down after its requests have failed for this long. No election waits this long for a reply.
    static let silenceMax = Duration.seconds(1)

    func recordRefused(_ peer: NodeID, now: Instant) { refusedAt[peer] = now }

    /// Forgets refused connections, except those to the lost leader. A follower contacts only its leader, so its
    /// information about other peers is stale.
    func recordLeaderLost(_ leader: NodeID?) {
        for (peer, _) in refusedAt where peer != leader { forgetRefusal(by: peer) }
    }

    /// Also forgets the last contact, because it was with a process that has ended.
    private func forgetRefusal(by peer: NodeID) {
        guard refusedAt[peer] != nil else { return }
        refusedAt[peer] = nil
        heardAt[peer] = nil
    }

    func recordUnanswered(_ peer: NodeID, now: Instant) {
        // Start a new run of failures if the last one is old, as it is after this node was a follower.
        let current = silence[peer].flatMap { now.since($0.last) < Self.silenceMax ? $0 : nil }
        silence[peer] = (current?.since ?? now, now)
    }

    /// Records that the peer is running, and may vote soon.
    func recordNotReady(_ peer: NodeID) {
        forgetRefusal(by: peer)
        silence[peer] = nil
    }

    func recordContact(_ peer: NodeID, now: Instant) {
        refusedAt[peer] = nil
        silence[peer] = nil
        heardAt[peer] = now
    }

    func recordDisk(of peer: NodeID, isFull: Bool, roomBytes bytes: Int = .max) {
        roomBytes[peer] = bytes
        diskFull[peer] = isFull
    }

    func isRefused(_ peer: NodeID, now: Instant) -> Bool {
        guard let time = refusedAt[peer] else { return false }
        return now.since(time) < Self.refusalLifetime
    }

    /// Whether the peer was in contact within this time, and has not refused a connection since.
    func isAlive(_ peer: NodeID, within time: Duration, now: Instant) -> Bool {
        guard let heard = heardAt[peer], refusedAt[peer] == nil else { return false }
        return now.since(heard) < time
    }

    /// Whether the peer appears to be down: it refuses connections, or has not replied for `silenceMax`.
    package func isGone(_ peer: NodeID, now: Instant) -> Bool {
        if isRefused(peer, now: now) { return true }
        guard let silence = silence[peer] else { return false }
        return now.since(silence.since) >= Self.silenceMax && now.since(silence.last) < Self.silenceMax
    }

    /// Whether the peer last reported that its disk is slow.
    package func hasSlowDisk(_ peer: NodeID) -> Bool { isDiskSlow[peer] == true }

    /// Whether the peer last reported too little disk space for this many bytes.
    func lacksSpace(_ peer: NodeID, for bytes: Int) -> Bool {
        diskFull[peer] == true || bytes > (roomBytes[peer] ?? .max)
    }

    /// Whether the peer was recently in contact, and has disk space for this many bytes.
    func hasSpace(_ peer: NodeID, for bytes: Int, heardWithin time: Duration, now: Instant) -> Bool {
        guard let heard = heardAt[peer] else { return false }
        return now.since(heard) < time && !lacksSpace(peer, for: bytes)
    }
}
