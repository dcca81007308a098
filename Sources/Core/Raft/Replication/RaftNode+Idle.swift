/// An idle leader sends fewer heartbeats, because they are an idle node's only CPU cost. Each heartbeat announces the
/// extra delay before the next one, and the leader and followers extend their timeouts by that amount. Any new work
/// ends the pause immediately.
extension RaftNode {
    /// The pause to announce in the current round. Zero until the leader has been idle for `idleAfter`.
    func pause(after leading: Leadership) -> Duration {
        let hasWork = !isIdle(leading) || leading.peers.contains { $0.confirmedRound < leading.round }
        leading.lastAtHeartbeat = log.lastIndex
        if hasWork { leading.busyAt = now }
        return hasWork || now < leading.busyAt + settings.idleAfter ? .zero : settings.idlePause
    }

    /// The current extra delay between heartbeats.
    package var pause: Duration { leadership?.pause ?? election.leaderPause }

    /// Ends the pause when work arrives, because followers that receive entries expect the normal interval again.
    func endPauseIfBusy() {
        guard let leadership, leadership.pause > .zero, !isIdle(leadership) else { return }
        broadcastHeartbeat()
    }

    /// Whether all members are up to date and nothing is pending.
    private func isIdle(_ leading: Leadership) -> Bool {
        guard log.lastIndex == leading.lastAtHeartbeat, commit == log.lastIndex, log.durableIndex == log.lastIndex,
            proposals.isEmpty, reads.isEmpty, transfer == nil, leading.removalNotices.isEmpty,
            undecidedDifference == nil, leading.backup?.isInSync != false
        else { return false }
        return leading.peers.allSatisfy { $0.match == log.lastIndex && !$0.isRefused }
    }
}
