package import Messaging
package import Raft
package import Replica

// Clients' requests.
extension NodeRuntime {
    /// Proposes messages, all or none. They get contiguous ids.
    ///
    /// - Parameters:
    ///   - payloads: made by `Command.unstampedPayloads`; at least one.
    ///   - key: the same as in the payloads.
    ///   - isRepetition: whether only an answer to what is stored under the key is wanted; nothing is stored then.
    ///   - copies: how many voters must have the messages on disk; a majority have in any case.
    ///   - hold: how long to wait for a primary if none is known.
    ///   - completion: called at most once, on the replica's thread, so hand the work on. It is not called if a primary
    ///     loses its office after proposing and the outcome stays unknown: have a deadline.
    package func propose(
        _ payloads: [[UInt8]],
        key: IdempotencyKey? = nil,
        isRepetition: Bool = false,
        copies: Int,
        hold: Duration,
        completion: @escaping @Sendable (WriteOutcome) -> Void
    ) {
        precondition(!payloads.isEmpty, "a write without messages")
        let now = Clocks.monotonic()
        let write = ClientWrite(
            payloads: payloads,
            key: key,
            isRepetition: isRepetition,
            copies: copies,
            holdUntil: now + hold,
            queue: answers,
            completion: completion
        )
        // Other nodes forward the write, and must not delay it a second time.
        if throttle.isActive(at: now), published.leader?.id == configuration.id {
            return throttle.delay(write, now: now)
        }
        inbox.send(.replica(.write(write)))
    }

    /// Finds out how far a read must see to include everything acknowledged before now, and waits until this node has
    /// that much.
    package func read(hold: Duration, completion: @escaping @Sendable (ReadOutcome) -> Void) {
        let completion = answers.holding(completion, needs: .progress)
        inbox.send(.replica(.read(ClientRead(holdUntil: Clocks.monotonic() + hold, completion: completion))))
    }

    /// Hands over, if this node is the primary: to this voter, or to the one that lacks least. Takes a few election
    /// timeouts at most; writes are held meanwhile.
    package func transferLeadership(to target: NodeID?, completion: @escaping @Sendable (TransferOutcome) -> Void) {
        inbox.send(.replica(.transfer(to: target, completion: answers.holding(completion))))
    }

    /// Changes the members of the cluster, if this node is the primary.
    ///
    /// - Parameter completion: as with `propose`, not called if the primary loses its office meanwhile and the outcome
    ///   stays unknown.
    package func changeMembership(
        _ change: MembershipChange,
        completion: @escaping @Sendable (MembershipOutcome) -> Void
    ) {
        inbox.send(.replica(.change(change, completion: answers.holding(completion))))
    }

    /// Sets how long the cluster keeps its messages, if this node is the primary. Works with full disks too, because it
    /// may be meant to free them.
    package func retain(_ policy: RetentionPolicy, completion: @escaping @Sendable (DirectiveOutcome) -> Void) {
        inbox.send(.replica(.retain(policy, completion: answers.holding(completion))))
    }

    /// Replicates a revocation, if this node is the primary.
    package func revoke(_ revocation: Revocation, completion: @escaping @Sendable (DirectiveOutcome) -> Void) {
        inbox.send(.replica(.revoke(revocation, completion: answers.holding(completion))))
    }

    package var revocations: KnownRevocations { published.revocations.current }

    /// Lets this node go on alone if no primary is known, neither here nor to a majority of the members that answer
    /// within a second.
    ///
    /// - Parameters:
    ///   - epoch: the epoch that the operator saw.
    ///   - acceptsLoss: whether messages that others acknowledged may be missing.
    ///   - completion: not called if the disk does not answer.
    package func promote(
        in epoch: UInt64,
        acceptsLoss: Bool,
        completion: @escaping @Sendable (PromotionOutcome) -> Void
    ) {
        let completion = answers.holding(completion)
        let promotion = Promotion(epoch: epoch, id: .random(in: 1 ... .max), acceptsLoss: acceptsLoss)
        let status = status
        // A removed node itself knows best why it can't be promoted.
        let isRemoved = status.problems.contains { $0.name == .notAMember }
        guard let cluster = status.clusterID, !isRemoved else {
            return inbox.send(.replica(.promote(promotion, completion: completion)))
        }
        let others = status.members.filter { $0.id != configuration.id }.map(\.url)
        PrimarySurvey(client: client, cluster: cluster).ask(others) { [inbox] primary in
            if let primary { return completion(.refused(.leaderKnown(primary))) }
            inbox.send(.replica(.promote(promotion, completion: completion)))
        }
    }

    /// Subscribes to the messages that are applied from now on. The first call says how far to read what is there
    /// already.
    ///
    /// - Parameter receive: called on one thread for all subscribers, so it must not wait.
    package func subscribe(
        to filter: MessageFilter,
        _ receive: @escaping @Sendable (FeedEvent) -> Void
    ) -> MessageSubscription {
        guard let since = filter.since else { return feed.subscribe(filter, receive) }
        // The feed groups subscribers by names only. Timestamps never decrease, so early messages are a prefix.
        var names = filter
        names.since = nil
        return feed.subscribe(names) { news in
            guard case .messages(let batch) = news,
                let early = batch.messages.prefix(while: { $0.timestamp < since }).last
            else { return receive(news) }
            receive(batch.after(early.id).map(FeedEvent.messages) ?? .passed(through: batch.through))
        }
    }

    /// Calls back with true once `index` is applied here, or with false when the time is over.
    package func whenApplied(
        _ index: UInt64,
        within time: Duration,
        completion: @escaping @Sendable (Bool) -> Void
    ) {
        let waiter = AppliedWaiter(
            index: index,
            until: Clocks.monotonic() + time,
            completion: answers.holding(completion)
        )
        inbox.send(.replica(.whenApplied(waiter)))
    }

    /// Calls back with a primary other than `former` once one is known, or with nil when the time is over.
    package func awaitPrimary(
        otherThan former: NodeID?,
        within time: Duration,
        completion: @escaping @Sendable (Primary?) -> Void
    ) {
        let waiter = PrimaryWaiter(
            former: former,
            until: Clocks.monotonic() + time,
            completion: answers.holding(completion)
        )
        inbox.send(.replica(.awaitPrimary(waiter)))
    }
}
