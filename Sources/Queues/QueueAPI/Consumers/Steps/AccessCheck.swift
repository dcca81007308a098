package import TandemBroker
package import TandemConsumers
import TandemNodeRuntime
import TandemSecurity
import TandemSharedAPI

/// Enforces the caller's scopes, shares and daily allowances.
package struct AccessCheck: AttemptPart {
    let step: ConsumerAttempt

    /// Takes from the caller's daily allowance. Only the primary does this, so the allowance is for the whole cluster.
    func charge(_ amount: Int, of quota: Quota, then next: @escaping @Sendable () throws -> Void) {
        guard caller.isLimited else { return step.run(next) }
        step.onPrimary {
            try node.authorizer?.take(amount, of: quota, from: caller, mayOverdraw: step.settlesLease)
            try next()
        }
    }

    /// Checks the scopes and limits that depend on the consumer's settings. The replica checks the recipient itself.
    ///
    /// - Parameter next: gets what is within the limits. An ack can lose its `next`, and a nack its reason, because
    ///   refusing them would make the job run again.
    func authorize(
        _ change: ConsumerRequest,
        alsoLeases: Bool,
        then next: @escaping @Sendable (ConsumerRequest, _ mayLease: Bool) -> Void
    ) {
        guard case .consumer(let name, let operation, let visible) = change, caller.isLimited || !caller.has(.admin)
        else {
            return next(change, true)
        }
        switch operation {
        // These are checked by `updateRequest` and `storeOnce`.
        case .set, .change, .sendOnce: return next(change, true)
        default: break
        }
        step.settings(of: name) { settings in
            guard let settings, caller.mayView(name, with: settings.filter) else { return next(change, true) }
            if operation.isWork {
                try caller.requireWork(on: name, with: settings.filter)
            } else {
                try caller.requireConsume(name, with: settings.filter)
            }
            try caller.require(operation, on: settings)
            if case .lease = operation { try requireLease(from: name, settings) }
            let usable = caller.mayConsume(settings.filter) ? visible : caller.workableConsumers(named: name)
            let permitted = ConsumerRequest.consumer(name, limitingText(of: operation, on: name), visible: usable)
            next(permitted, !alsoLeases || (try? requireLease(from: name, settings)) != nil)
        }
    }

    /// Drops the reason and the detail that exceed the caller's share or allowance.
    private func limitingText(of operation: ConsumerOperation, on name: ExactText) -> ConsumerOperation {
        switch operation {
        case .cancel(let ids, _?) where !hasSpaceForReasons(of: name): return .cancel(ids: ids)
        case .nack(let leases, let delay, let reason, let dead, let detail) where reason != nil || detail != nil:
            guard hasSpaceForReasons(of: name) else { return .nack(leases, delay: delay, dead: dead) }
            guard let detail, let authorizer = node.authorizer else { return operation }
            let bytes = min(detail.utf8.count, ConsumerLimits.detailBytesMax)
            let isPaid = (try? authorizer.take(bytes, of: .stored, from: caller)) != nil
            return isPaid ? operation : .nack(leases, delay: delay, reason: reason, dead: dead)
        default: return operation
        }
    }

    private func hasSpaceForReasons(of name: ExactText) -> Bool {
        guard caller.prefix != nil else { return true }
        let snapshot = replica.recentConsumers
        return (try? caller.requireShareOfProgress(for: name, in: snapshot, meter: queues.progressMeter)) != nil
    }

    /// Checks the caller's debts and its shares of open messages.
    private func requireLease(from name: ExactText, _ settings: ConsumerSettings) throws(Problem) {
        guard caller.isLimited, let authorizer = node.authorizer else { return }
        if settings.deadTo != nil {
            for (payer, bytes) in queues.copyMeter.collect(from: replica, leasing: name, by: caller) {
                try authorizer.charge(copiedBytes: bytes, to: payer)
            }
        }
        try authorizer.requireNoDebt(caller)
        guard caller.isTenant else { return }
        let snapshot = replica.recentConsumers
        try caller.requireShareOfOpenMessages(for: name, in: snapshot)
        try caller.requireShareOfProgress(for: name, in: snapshot, meter: queues.progressMeter)
    }

    /// Atomically replaces a consumer's settings, or creates it, if the caller's scopes allow the change.
    ///
    /// - Parameter skipped: the unread messages that a new filter leaves out. With nil, the filter must not change.
    package func updateRequest(
        for name: ExactText,
        start: ConsumerOperation.Position,
        skipping skipped: Departures? = nil,
        countedIn basis: ConsumerSnapshot? = nil,
        _ change: @escaping @Sendable (ConsumerSettings?) throws -> ConsumerSettings
    ) -> TypedRequest<Defined<Consumer>> {
        let recent = caller.isTenant ? replica.recentConsumers : nil
        let update: @Sendable (ConsumerSettings?) -> Result<ConsumerSettings, ConsumerError> = { current in
            do {
                let settings = try change(current)
                try caller.requireChange(of: name, from: current, to: settings)
                if let recent { try caller.requireShare(for: name, from: current, to: settings, in: recent) }
                return .success(settings)
            } catch {
                return .failure(.updateRejected(UpdateRejection(error)))
            }
        }
        let operation: ConsumerOperation =
            skipped.map { .change(unread: $0, countedIn: basis, update) }
            ?? .set(start: start, update, readable: caller.visibleFilters)
        return TypedOperation.defining(operation).on(name)
    }

    /// Continues unless the caller's application has used its share of the space for schedules.
    func requireShareOfSchedules(then next: @escaping @Sendable () throws -> Void) throws {
        guard caller.isTenant else { return try next() }
        let snapshot = replica.recentConsumers
        try caller.requireUnreservedSpace(in: snapshot)
        let limit = snapshot.shareOfPrefix(below: ConsumerLimits.stateBytesWarning)
        let totalBytes = snapshot.scheduleBytes
        // All schedules together are usually smaller than the share, so that nothing needs to be read.
        guard let prefix = caller.prefix, totalBytes >= limit else { return try next() }

        let check: @Sendable ([ExactText]) throws -> Void = { senders in
            let ownBytes = totalBytes * senders.count { $0.hasPrefix(prefix) } / max(1, senders.count)
            guard ownBytes >= limit else { return try next() }
            let detail =
                "The scheduled messages of the token's prefix have used their share of the state. "
                + "Cancel some, or wait until they are due."
            throw Problem(.stateFull, detail)
        }
        if let senders = queues.scheduleSample.current() { return try check(senders) }
        step.runAsync {
            let senders = try await step.reader.readSchedules {
                try snapshot.sampleScheduledSenders(size: ScheduleSample.size, record: $0)
            }
            queues.scheduleSample.renew(with: senders)
            try check(senders)
        }
    }
}
