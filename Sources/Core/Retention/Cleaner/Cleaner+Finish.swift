import TandemBroker
import TandemConsumers
import TandemRaft
import TandemStateMachine

// Takes over the result of a run. The state may have changed meanwhile, so each part is checked before it is used.
//
// `term` is what the cleaner remembers while this node leads. `wake(for:)` lets a later turn choose the next task.
extension Cleaner {
    /// Adopts the parts of a run's result that later changes have not outdated, and proposes its carries.
    ///
    /// - Parameters:
    ///   - result: nil if the log could not be read. The next tick retries.
    ///   - latest: the consumers after all proposed entries; nil if that is unknown.
    ///   - proposed: called for each carry, right after it was appended to the log.
    func finish(
        _ result: CleaningRun.Result?,
        latest: ConsumerState?,
        proposed: (Carry) -> Void
    ) {
        assert(isRunning, "a result needs a run")
        isRunning = false
        checkLeadership()
        let measurements = term.measurements
        // A survey and a scan stay valid for the whole term.
        guard let result, fence.leads(since: result.basis) else { return measurements.recordFailure() }
        assert(result.target <= result.basis, "a pass covers only applied entries")
        measurements.adopt(result)
        wake(for: .result)

        // The shares, the estimate and the target stay valid until a rule or the policy changes.
        guard result.basis >= fence.lastRuleChange else { return wake(for: .progress) }
        adoptFindings(of: result)

        // The carries stay valid until anything changes which messages are needed.
        guard fence.isCurrent(result.basis) else { return }
        // An older state would count messages that a proposed entry has handled or counted. The next tick retries.
        let canCountCasualties = latest != nil || result.casualties.isEmpty
        guard canCountCasualties else { return }
        proposeCarries(of: result, countedIn: latest ?? state.consumers, proposed: proposed)
    }

    /// Adopts the shares, the estimate, the target and the obstacle, which tells operators why the run was blocked.
    private func adoptFindings(of result: CleaningRun.Result) {
        if let survey = result.survey, survey.settings == RetentionSettings(broker) {
            quotas.beyondShare = survey.exceeded.beyondShare
        }
        if let estimate = result.estimate { term.measurements.liveBytes = estimate.liveBytes }
        term.target = result.target
        term.recovery.isStuck = result.lacksSpace
        let lackOfSpace = result.lacksSpace ? CleaningStatus.Obstacle.diskFull : nil
        term.obstacle = result.isBlocked ? (obstacleToCarrying ?? lackOfSpace) : nil
        // Without a carry, nothing else would start the run that continues the policy.
        let mustContinuePolicy = result.isPolicyUnfinished && result.carries.isEmpty && !result.isBlocked
        if mustContinuePolicy { wake(for: .progress) }
        if result.isPolicyUnfinished { term.policyCursor.isDue = true }
    }

    /// Proposes the carries in order, until one is rejected. The cursors move only if none is.
    ///
    /// - Parameter consumers: the state to which the carries add their casualties.
    private func proposeCarries(
        of result: CleaningRun.Result,
        countedIn consumers: ConsumerState,
        proposed: (Carry) -> Void
    ) {
        for carry in result.carries(countedIn: consumers, at: host.time) {
            guard propose(carry) else { return }
            proposed(carry)
            // The next run starts once this carry is applied, even if the rest is rejected.
            wake(for: .progress)
        }
        term.policyCursor.position = result.policyCursor
        if let cursor = result.deletionCursor { term.deletions.advance(to: cursor) }
        totals.removedMessages += result.removedMessages
    }

    /// Returns whether the carry was appended to the log.
    private func propose(_ carry: Carry) -> Bool {
        var payload = carry.payload
        // Skip the space check for an empty carry. Like a directive, it may use the reserve of a full disk.
        guard carry.isEmpty || disk.fitsCarry(bytes: payload.count) else {
            term.obstacle = .diskFull
            return false
        }
        Command.stamp(&payload, with: host.stamp())
        guard fence.propose(carry: payload) else { return false }
        totals.carriedBytes += payload.count
        if !carry.isEmpty { term.hasCopied = true }
        if let debt = pass?.debt { term.pass?.debt = max(0, debt - payload.count) }
        return true
    }
}
