import TandemBroker
import TandemCollections

/// Removes each replaced queue that has had neither a job nor a worker for a while. It returns if it is created again.
final class DrainedQueues: DispatcherPart {
    private struct Quiet {
        /// When this primary first saw the queue after its latest lease request.
        let since: Timestamp
        var hasCheckedHold = false
    }

    private static let roundInterval: Duration = .seconds(60)

    private let admin: ConsumerAdmin
    private var round = Traversal<ExactText>()
    private var lastRound: Timestamp?
    private var quiet: [ExactText: Quiet] = [:]

    init(_ admin: ConsumerAdmin) {
        self.admin = admin
        super.init(admin.context)
    }

    override var hasWork: Bool { round.isRunning }

    /// The primary itself leases the jobs of a push, and does so even if there are none.
    func recordLeaseRequest(to consumer: Consumer) {
        if consumer.isDraining, consumer.settings.push == nil { quiet[consumer.name] = nil }
    }

    override func sweep() {
        // An erasure shortens the memory of a removed queue, so an operator must decide.
        guard !context.erasure.isEnabled else { return }
        guard !context.state.table.periods.isEmpty else { return quiet.removeAll() }
        if let lastRound, lastRound <= now, now < lastRound.adding(Self.roundInterval) { return }
        lastRound = now
        quiet = quiet.filter { context.state.table.periods[$0.key] != nil }
        round.start()
    }

    override func advance() {
        guard hasWork else { return }
        for (name, _) in round.next(in: context.state.table.periods) {
            guard let consumer = context[name], isCandidate(consumer) else {
                quiet[name] = nil
                continue
            }
            visit(consumer)
        }
    }

    private func visit(_ consumer: Consumer) {
        let name = consumer.name
        let state = quiet[name] ?? Quiet(since: now)
        quiet[name] = state
        guard state.since.adding(ConsumerLimits.drainedQueueLifetime) <= now else { return }
        if context.hasHandled(consumer, through: consumer.lastCutover) {
            quiet[name] = nil
            admin.removeRemembering(consumer)
        } else if state.hasCheckedHold {
            quiet[name] = nil
        } else {
            // Its position stays at its last job, so only its hold can show that no later message is for it. The hold
            // must not move earlier, because the queue could not take back the jobs before it.
            context.activate(consumer).checksHold = true
            quiet[name]?.hasCheckedHold = true
        }
    }

    private func isCandidate(_ consumer: Consumer) -> Bool {
        consumer.route == nil && consumer.settings.removeHandled != nil && consumer.counts.total == 0
    }
}
