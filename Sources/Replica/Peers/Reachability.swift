package import Raft

/// Which peers can't be reached, and which disks are known to be full.
package final class Reachability {
    private var refusedAt = PeerMap<Instant>()
    private var heardAt = PeerMap<Instant>()
    /// For each peer, when the first and the last of its latest requests failed, with no answer in between.
    private var silence = PeerMap<(since: Instant, last: Instant)>()
    private var diskFull = PeerMap<Bool>()
    /// How many bytes of entries may be on their way to each peer.
    private var roomBytes = PeerMap<Int>()

    /// How long a refusal is believed.
    static let refusalLifetime = Duration.seconds(1)
    /// A peer that was silent for longer counts as gone. No election waits this long for an answer.
    static let silenceMax = Duration.seconds(1)

    func recordRefused(_ peer: NodeID, now: Instant) { refusedAt[peer] = now }

    /// Forgets the silence of the other peers: a follower asks only its leader, so what it knows of them is old, and
    /// they may have been starting.
    func recordLeaderLost(_ leader: NodeID?) {
        for (peer, _) in refusedAt where peer != leader { refusedAt[peer] = nil }
    }

    func recordUnanswered(_ peer: NodeID, now: Instant) {
        // While another node leads, this one asks the peer nothing, so an old silence proves nothing.
        guard let known = silence[peer], now.since(known.last) < Self.silenceMax else {
            return silence[peer] = (now, now)
        }
        silence[peer] = (known.since, now)
    }

    /// The peer is there, and may vote soon.
    func recordNotReady(_ peer: NodeID) {
        refusedAt[peer] = nil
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

    /// Whether the peer was heard within this time, and has refused no connection since.
    func isAlive(_ peer: NodeID, within time: Duration, now: Instant) -> Bool {
        guard let heard = heardAt[peer], refusedAt[peer] == nil else { return false }
        return now.since(heard) < time
    }

    /// Whether the peer seems to be gone: it refuses connections, or was silent for long.
    package func isGone(_ peer: NodeID, now: Instant) -> Bool {
        if isRefused(peer, now: now) { return true }
        guard let silence = silence[peer] else { return false }
        return now.since(silence.since) >= Self.silenceMax && now.since(silence.last) < Self.silenceMax
    }

    /// Whether the peer last said that its disk has no room for this many bytes.
    func lacksSpace(_ peer: NodeID, for bytes: Int) -> Bool {
        diskFull[peer] == true || bytes > roomBytes[peer] ?? .max
    }

    /// Whether the peer was heard lately, and its disk has room for this many bytes.
    func hasSpace(_ peer: NodeID, for bytes: Int, heardWithin time: Duration, now: Instant) -> Bool {
        guard let heard = heardAt[peer] else { return false }
        return now.since(heard) < time && !lacksSpace(peer, for: bytes)
    }
}
