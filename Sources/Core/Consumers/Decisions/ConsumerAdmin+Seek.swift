import TandemBroker
import TandemCollections

// A seek either skips the jobs up to its target, or replays the later ones. The change `seek` does both, and no format
// has one that does only one. So the primary writes the effects separately, unless the other side has no job to lose.
extension ConsumerAdmin {
    /// Bounds the record of a seek back, which lists the later open messages and cursors.
    private static let seekBytesMax: Int = 2 << 20
    /// A longer range of exits is not written again, so its outcomes and the earlier ones become unknown.
    private static let rewrittenRangeMax: UInt64 = 100

    /// Whether a seek skips jobs instead of replaying them.
    ///
    /// - Throws: if neither the request nor its position tells.
    func skips(_ consumer: Consumer, to position: ConsumerOperation.Position, asked: Bool?) throws(ConsumerError)
        -> Bool
    {
        if let asked { return asked }
        guard case .after(let id) = position, id <= context.state.lastPassed(by: consumer) else { return true }
        if id <= context.unreadAfter(consumer), context.state.open[consumer.name]?[id] == nil { return false }
        let sentences = [
            "is needed, because \(id) is among the queue's unhandled jobs",
            "To drop the jobs up to it, set skip to true, or add --skip",
            "To keep them and replay the later ones, set skip to false, or add --no-skip",
        ]
        throw .invalid(field: "skip", rule: sentences.joined(separator: ". "))
    }

    /// Drops the unhandled jobs up to a position.
    func skip(
        _ consumer: Consumer,
        through position: ConsumerOperation.Position,
        unread: Departures,
        _ listed: UnreadJobs,
        _ basis: ConsumerSnapshot?
    ) throws(ConsumerError) {
        let name = consumer.name
        let target = try resolve(position, for: consumer.settings)
        // A job may have been leased since the caller listed it.
        let unreadIDs = listed.jobs.filter { $0.id > context.state.unreadAfter(consumer, in: $0.lane) }.map(\.id)
        guard position != .latest, target <= context.state.lastPassed(by: consumer) else {
            context.recordExit(of: unreadIDs, from: name, as: .skipped)
            return seek(name, after: target, unread: unread, basis)
        }
        guard context.state.retentionHold(of: name) < target else { return }
        let skipped = (unreadIDs + (context.state.open[name]?.ids(in: 1...target) ?? [])).sorted()
        context.recordExit(of: skipped.suffix(UnreadJobs.countMax), from: name, as: .skipped)
        // Any other job that the ack passes would appear as acknowledged.
        if skipped.count > UnreadJobs.countMax || max(listed.through, context.unreadAfter(consumer)) < target {
            setPeriods(consumer.periods, of: name, unknownThrough: target)
        }
        countSkipped(of: name, through: target, unread: unread, basis)
        try acknowledge(through: target, from: nil, lost: Departures(), of: consumer)
    }

    /// Makes the jobs after a position unread.
    ///
    /// - Parameter hidden: the replay begins after `through`, because a limit hides its jobs up to there.
    func replay(
        _ consumer: Consumer,
        after position: ConsumerOperation.Position,
        hidden: (through: UInt64, replays: [UInt64])
    ) throws(ConsumerError) {
        let target = try resolve(position, for: consumer.settings)
        guard case .after(let id) = position, id <= context.state.lastPassed(by: consumer) else { return }
        let start = max(target, hidden.through)
        if id > 0, context.state.retentionHold(of: consumer.name) < target {
            try replay(consumer, after: start, keepingThrough: target)
        } else {
            seek(consumer.name, after: start, unread: Departures(), nil)
        }
        recordHiddenReplays(hidden.replays, of: consumer.name)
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
