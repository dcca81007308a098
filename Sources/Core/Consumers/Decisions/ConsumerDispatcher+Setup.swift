extension ConsumerDispatcher {
    /// A step that was decided can't be undone, so all steps must have passed a rehearsal or a trial.
    func commit(_ transaction: SetupTransaction) throws(ConsumerError) {
        assert(context.batch.byteCount == 0, "a transaction is alone in its batch")
        guard transaction.isCurrent(ConsumerSnapshot(state, log: context.log)) else { throw .outdatedRead }
        if !transaction.isRehearsed { try runTrial(of: transaction.steps) }
        do {
            for step in transaction.steps { try perform(step) }
        } catch {
            precondition(transaction.isRehearsed, "a step fails after it has passed its trial")
            hasPartialTransaction = true
            throw error
        }
    }

    /// Decides the steps on a copy of the state.
    private func runTrial(of steps: [SetupTransaction.Step]) throws(ConsumerError) {
        let trial = ConsumerDispatcher(state, environment: context.environment)
        trial.setTime(context.now, trusted: context.trustedNow, latest: context.latestNow, isAvailable: true)
        trial.begin(log: context.log, lastIndex: context.lastIndex)
        try trial.performWithinLimit(steps)
    }

    /// Like `perform` for all steps of a transaction, but fails as soon as their takeovers are too much for one turn.
    /// The first step with takeovers always passes, so a shorter list is always a remedy.
    package func performWithinLimit(_ steps: [SetupTransaction.Step]) throws(ConsumerError) {
        context.batch.takeoverCost = TakeoverCost()
        for step in steps {
            let before = context.batch.takeoverCost
            try perform(step)
            let after = context.batch.takeoverCost
            let hasFurtherTakeover = 0 < before.takeovers && before.takeovers < after.takeovers
            guard hasFurtherTakeover, after.exceedsLimit(steps: steps.count) else { continue }
            let cause = "has too many queues that continue removed ones, which would stall the primary"
            throw .invalid(field: "changes", rule: "\(cause); apply fewer queues at a time")
        }
    }

    /// Decides one step. A step that fails may leave changes, so the caller must then discard the dispatcher.
    private func perform(_ step: SetupTransaction.Step) throws(ConsumerError) {
        switch step {
        case .request(let request): _ = try result(of: request, nil, 0)
        case .cutOver(let name, let settings): try admin.cutOver(name, to: settings)
        case .refilter(let name, let settings, let unread): try admin.refilter(name, to: settings, unread: unread)
        case .drain(let name, let last): try admin.drain(name, after: last ?? context.lastIndex)
        case .resume(let name): admin.resumeIfUnreplaced(name)
        }
    }
}
