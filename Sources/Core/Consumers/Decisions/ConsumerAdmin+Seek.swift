import TandemBroker
import TandemCollections

// A seek back replays the jobs after its target, and leaves the earlier ones as they are. The change `seek` would drop
// those too, and no format has one that does not. So the primary writes each of the other effects separately.
extension ConsumerAdmin {
    /// Bounds the record of a seek back, which lists the later open messages and cursors.
    private static let seekBytesMax: Int = 2 << 20
    /// A longer range of exits is not written again, so its outcomes and the earlier ones become unknown.
    private static let rewrittenRangeMax: UInt64 = 100

    /// Moves the position at a client's request.
    ///
    /// - Parameter hiddenThrough: the replay begins after this id, because a limit hides its jobs up to there.
    func seek(
        _ consumer: Consumer,
        to position: ConsumerOperation.Position,
        _ isIntoBacklog: Bool,
        hiddenThrough: UInt64,
        unread: Departures,
        _ basis: ConsumerSnapshot?
    ) throws(ConsumerError) {
        let target = try resolve(position, for: consumer.settings)
        let start = max(target, hiddenThrough)
        // The state does not show whether a job before the frontier has run. Unless the caller knows, all stay.
        let isBackward =
            if case .after(let id) = position { 0 < id && id <= context.frontier(of: consumer) } else { false }
        guard isBackward, !isIntoBacklog, context.state.retentionHold(of: consumer.name) < target else {
            return seek(consumer.name, after: start, unread: unread, basis)
        }
        try replay(consumer, after: start, keepingThrough: target)
    }

    private func replay(_ consumer: Consumer, after start: UInt64, keepingThrough kept: UInt64) throws(ConsumerError) {
        let name = consumer.name
        let closed = context.state.open[name]?.ids(after: kept, limit: Self.seekBytesMax / 8 + 1) ?? []
        let cursors = context.state.lanes[name]?.byPosition.map { $0.key }.filter { $0.after >= start }
        let cursorBytes = cursors?.reduce(0) { $0 + 8 + $1.lane.encodedSize } ?? 0
        guard 8 * closed.count + cursorBytes <= Self.seekBytesMax else {
            let cause = "is followed by too many open jobs or groups to keep the earlier jobs"
            throw .invalid(field: "after", rule: "\(cause); let the workers finish them, or seek to 0")
        }
        context.beginHistory(of: name)
        reopenPeriods(of: consumer, after: start)
        moveBack(consumer, to: start, removing: cursors)
        tracker.close(closed, of: name)
        rewindHistory(of: name, to: start)
        let hidden = closed.filter { $0 <= start }
        context.count(Departures(skipped: UInt64(hidden.count)), for: name)
        context.recordExit(of: hidden, from: name, as: .skipped)
        if consumer.settings.keep { protectReplay(of: consumer) }
        queues[name]?.restart(from: context.state.lanes[name])
        queues.wake(queues[name])
    }

    /// - Parameter cursors: nil if the consumer has no lanes.
    private func moveBack(_ consumer: Consumer, to start: UInt64, removing cursors: [LaneCursor]?) {
        // This closes nothing. It clears the gap, and makes the usage ledger compare the old and the new position.
        context.write(.ackThrough(consumer.name, 0))
        if let cursors {
            let finished = cursors.map { LaneCursor(lane: $0.lane, after: LaneCursor.finished) }
            context.write(.advanceLanes(consumer.name, frontier: start, finished, gap: false))
        }
        // The position takes the place of the retention hold, which may be ahead of it.
        let unreadAfter = context.state.unreadAfter(consumer.name, at: context.state.table.position(of: consumer.name))
        context.write(.advance(consumer.name, to: cursors == nil ? start : min(start, unreadAfter), gap: false))
    }

    private func protectReplay(of consumer: Consumer) {
        // Any other hold could be the one that idle consumers share, which would then move past the replayed jobs.
        context.write(.releaseHold(consumer.name, through: 0))
        // A definition makes every node compute again what retention may hide and remove.
        context.write(.define(consumer))
        context.batch.changesProtection = true
    }

    /// Forgets how the replayed jobs have ended.
    private func rewindHistory(of name: ExactText, to start: UInt64) {
        if context.state.hiddenReplays.last(of: name) > start { context.remember(.hide(name, [])) }
        guard var list = context.state.history.exits.lists[name] else { return }
        let hasReplayedExit = list.exits.contains { $0.ids.upperBound > start && !$0.outcome.endsMessage }
        guard hasReplayedExit || list.unknownThrough > start else { return }
        list.rewind(to: start)
        // In a record, `beyondLimit` says that the job is beyond its limit now.
        func isRewritten(_ exit: ExitList.Exit) -> Bool {
            exit.ids.upperBound - exit.ids.lowerBound < Self.rewrittenRangeMax && exit.outcome != .beyondLimit
        }
        for exit in list.exits where !isRewritten(exit) && !exit.outcome.endsMessage {
            list.doubt(through: exit.ids.upperBound)
        }
        context.remember(.begin(name, unknownThrough: list.unknownThrough, lastIndex: context.lastIndex))
        for exit in list.exits where isRewritten(exit) { context.remember(.exit(name, Array(exit.ids), exit.outcome)) }
    }
}
