/// How far a log position is behind a moving goal, in time. This is the only measure of progress: a reply to a
/// heartbeat proves neither a working disk nor a working link, and a number of entries says nothing about speed.
///
/// It times one entry at a time: the goal at the start of a *round* (dissertation §4.2.1).
package struct Lag: Sendable {
    private struct Goal {
        var index = LogIndex.zero
        var since = Instant.zero
    }

    private var position = LogIndex.zero
    private var goal = Goal()
    private var round: Goal?
    /// When the position was last at its goal.
    private var fellBehind = Instant.zero
    /// How long the entry of the last complete round took to arrive.
    private(set) var lastRound: Duration?
    /// When the position last moved or fell behind; nil while it is at its goal.
    package private(set) var waitingSince: Instant?

    package init() {}

    /// - Returns: whether a round ended.
    @discardableResult
    package mutating func update(position: LogIndex, goal index: LogIndex, now: Instant) -> Bool {
        if index != goal.index { goal = Goal(index: index, since: now) }
        var hasEndedRound = false
        if let round, position >= min(round.index, index) {
            lastRound = now.since(round.since)
            self.round = nil
            hasEndedRound = true
        }
        if position >= index {
            waitingSince = nil
        } else {
            if waitingSince == nil { fellBehind = now }
            if waitingSince == nil || position != self.position { waitingSince = now }
            round = round ?? goal
        }
        self.position = position
        return hasEndedRound
    }

    var isCurrent: Bool { waitingSince == nil }

    /// How long the position has been behind without moving.
    func stall(at now: Instant) -> Duration { waitingSince.map { now.since($0) } ?? .zero }

    /// How long an entry takes to arrive.
    func delay(at now: Instant) -> Duration { max(lastRound ?? .zero, now.since(round?.since ?? now)) }

    /// The delay of the entries that are missing now. A slow round no longer counts once the position has caught up.
    func backlog(at now: Instant) -> Duration { isCurrent ? .zero : min(delay(at: now), now.since(fellBehind)) }
}
