import TandemBroker
import TandemCollections

/// Removes each `FormerFilter` once it has no unhandled message left, and compaction has applied its cleanup.
final class FormerFilters: DispatcherPart {
    private var round = Traversal<HybridTimestamp>()
    /// For each filter whose messages are all old enough and handled, the last log entry when that was first seen.
    /// Compaction has visited all of those messages once it has passed that entry.
    private var removableAt: [HybridTimestamp: (cleanup: Cleanup, index: UInt64)] = [:]
    private var checkedCut: UInt64 = 0

    override var hasWork: Bool { round.isRunning }

    override func sweep() {
        let count = context.state.receivers.formers.count
        let cut = context.log.contents.cutThrough
        guard count > 0, removableAt.count < count || cut != checkedCut else { return }
        checkedCut = cut
        round.start()
    }

    override func advance() {
        guard hasWork else { return }
        for (ended, former) in round.next(in: context.state.receivers.formers) where isFinished(former) {
            removableAt[ended] = nil
            context.write(.removeFormerFilter(ended))
        }
    }

    private func isFinished(_ former: FormerFilter) -> Bool {
        // A queue that continues a removed one needs its former filters.
        guard context.state.removedQueues(owning: former).allSatisfy(context.isOld) else {
            removableAt[former.ended] = nil
            return false
        }
        if let mark = removableAt[former.ended], mark.cleanup == former.cleanup {
            return context.log.contents.cutThrough >= mark.index
        }
        removableAt[former.ended] = nil
        guard (context.state.open[former.consumer]?.firstID ?? .max) > former.through else { return false }
        guard let cleanup = former.cleanup else { return true }
        if context.hasExpired(former.ended.timestamp.adding(cleanup.age)), !mayBeHeld(former) {
            removableAt[former.ended] = (cleanup, context.lastIndex)
        }
        return false
    }

    /// Whether a consumer may still need a message. It does not look for the consumers within a prefix.
    private func mayBeHeld(_ former: FormerFilter) -> Bool {
        let receivers = context.state.receivers
        let isBeforeCutover = context[former.consumer]?.filter.period(of: former.through) != nil
        if isBeforeCutover, context.state.retentionHold(of: former.consumer) < former.through { return true }
        return former.recipients.recipientNames.contains { recipient in
            let names = receivers.withKeep.values(including: recipient) + receivers.others.values(including: recipient)
            return names.contains { $0 != former.consumer && context.state.retentionHold(of: $0) < former.through }
        }
    }
}
