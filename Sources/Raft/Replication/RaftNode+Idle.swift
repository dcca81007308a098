/// A leader with nothing to do sends fewer heartbeats, because on an idle machine these are all that a node costs. Each
/// says how much longer than usual the next may take, and followers and leader wait for each other that much longer.
/// Anything to do ends the pause at once.
extension RaftNode {
    /// The pause after the heartbeats that are due now; none until nothing has happened for a while.
    func pause(after leading: Leadership) -> Duration {
        let hasWork = !isIdle(leading) || leading.peers.contains { $0.confirmedRound < leading.round }
        leading.lastAtHeartbeat = log.lastIndex
        if hasWork { leading.busyAt = now }
        return hasWork || now < leading.busyAt + settings.idleAfter ? .zero : settings.idlePause
    }

    /// How much longer than usual the leader and its followers may hear nothing of each other.
    package var pause: Duration { leadership?.pause ?? election.leaderPause }

    /// Followers that get entries count on the usual heartbeats from then on.
    func endPauseIfBusy() {
        guard let leadership, leadership.pause > .zero, !isIdle(leadership) else { return }
        broadcastHeartbeat()
    }

    /// Whether all members have everything, and nobody waits for anything. Earlier releases know of no pause.
    private func isIdle(_ leading: Leadership) -> Bool {
        guard log.lastIndex == leading.lastAtHeartbeat, commit == log.lastIndex, log.durableIndex == log.lastIndex,
            proposals.isEmpty, reads.isEmpty, transfer == nil, leading.removalNotices.isEmpty, leadersDoubt == nil,
            membership.format >= .second, leading.backup?.isIn != false
        else { return false }
        return leading.peers.allSatisfy { $0.match == log.lastIndex && !$0.isRefused }
    }
}
