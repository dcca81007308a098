package import TandemBroker

/// A request that the primary decides. It takes effect completely or not at all.
///
/// It and the large cases of the results are indirect, because a request is copied many times on its way.
package indirect enum ConsumerRequest: Sendable {
    /// A consumer that is not `visible` is treated as missing.
    case consumer(ExactText, ConsumerOperation, visible: (@Sendable (ConsumerSettings) -> Bool)? = nil)
    /// Returns `.scheduled` or `.repeated`.
    case schedule([(draft: Draft, deliver: Expiry)])
    /// With an envelope, the queues that would have received the message count it as deleted.
    case cancelScheduled(UInt64, Envelope? = nil)
    /// Cancels those that are still pending, and returns `.count`.
    case cancelSchedules([UInt64: Envelope])
    case recurring(RecurringRequest)
    /// The closure maps the current hook, if any, to a valid one of the same name, or to nil to remove it. It must be
    /// quick and may run more than once. Returns `.hook`, or `.done` for nil. `provider` is that of the new hook,
    /// and decides which format the request needs.
    case hook(ExactText, provider: Hook.Provider? = nil, @Sendable (Hook?) throws -> Hook?)
    /// The caller checks that the id belongs to a message. With its envelope, the consumers that have not read the
    /// message count it too. `readAt` is an index that was applied before the message was read.
    case deleteMessage(UInt64, Envelope? = nil, readAt: UInt64 = .max)
    /// Like `deleteMessage` for as many of the first messages as fit in one batch, and returns `.deleted`. Once it has
    /// deleted all, it requests an erasure, even for an empty list, so that a caller can always wait for one.
    case deleteMessages([MessageDeletion], readAt: UInt64)
    /// It must be alone in its batch.
    case setup(SetupTransaction)

    /// Checks the limits that don't depend on the state.
    package func validate() throws(ConsumerError) {
        switch self {
        case .consumer(let name, let operation, _):
            try ConsumerLimits.requireName(name, "name")
            try operation.validate()
        case .schedule(let drafts): if drafts.isEmpty { throw .invalid(field: "messages", rule: "is empty") }
        case .recurring(let request): try request.validate()
        case .hook(let name, _, _): try ConsumerLimits.requireName(name, "name")
        case .setup(let transaction): for case .request(let request) in transaction.steps { try request.validate() }
        case .cancelScheduled, .cancelSchedules, .deleteMessage, .deleteMessages: break
        }
    }
}

/// An operation on one consumer. It returns `.done` unless stated otherwise.
package enum ConsumerOperation: Sendable {
    package enum Position: Hashable, Sendable {
        case after(UInt64)
        case latest
    }

    /// Creates or updates the consumer, and returns `.consumer`. The closure maps the current settings, if any, to the
    /// new ones. It must be quick and may run more than once. `start` applies only on creation.
    /// A narrower queue gets the open messages of a removed one only if that one's filter is `readable`.
    indirect case set(
        start: Position,
        @Sendable (ConsumerSettings?) -> Result<ConsumerSettings, ConsumerError>,
        readable: (@Sendable (MessageFilter) -> Bool)? = nil
    )
    /// Like `set` for an existing consumer, but it may change the filter. `unread` is added to the totals if it does.
    /// It fails with `outdatedRead` if the consumer has had a replay or another filter since `countedIn`.
    indirect case change(
        unread: Departures = Departures(),
        countedIn: ConsumerSnapshot? = nil,
        @Sendable (ConsumerSettings?) -> Result<ConsumerSettings, ConsumerError>
    )
    /// A queue with `removeHandled` becomes a `RemovedQueue`.
    case remove
    /// Removes the consumer for good. Its `removeHandled` then removes all messages that were stored until now.
    case retire
    /// With `skip`, drops the unhandled jobs up to the position. Otherwise, replays the later ones. If `skip` is nil,
    /// the position decides. For a skip, the caller counts the `unread` messages that it passes. For a replay, it finds
    /// the last of the hidden jobs with which that would begin, and the `HiddenReplays` after it.
    /// It fails with `outdatedRead` if the consumer has had another filter since `countedIn`.
    indirect case seek(
        Position,
        skip: Bool? = nil,
        unread: Departures = Departures(),
        listed: UnreadJobs = UnreadJobs(),
        hidden: (through: UInt64, replays: [UInt64]) = (0, []),
        countedIn: ConsumerSnapshot? = nil
    )
    /// Seeks to the latest message, and cancels these scheduled messages. The caller checks that it may cancel them.
    indirect case purge(cancelling: [UInt64], unread: Departures = Departures(), countedIn: ConsumerSnapshot? = nil)
    /// Returns `.leased`, which is empty if no message became available within `wait`.
    case lease(max: Int, duration: Duration? = nil, wait: Duration = .zero, worker: String? = nil)
    /// `send` holds payloads from `Command.unstampedPayloads(of:key:)`. If not empty, returns `.sent` or `.repeated`.
    case ack([Lease], send: [[UInt8]] = [])
    /// The caller counts the unread messages that this passes, and that were lost to expiry or a limit. `lost` has the
    /// totals that result, because compaction may count the same messages before the ack is decided.
    case ackThrough(UInt64, from: UInt64? = nil, send: [[UInt8]] = [], lost: Departures = Departures())
    /// Performs an ack that has no `send`, and schedules these drafts atomically. Returns `.scheduled` or `.repeated`.
    indirect case scheduling([(draft: Draft, deliver: Expiry)], with: ConsumerOperation)
    /// Reports a failed attempt. A long reason or detail is truncated.
    case nack([Lease], delay: Duration? = nil, reason: String? = nil, dead: Bool = false, detail: String? = nil)
    /// Makes these leased or waiting messages dead, and revokes their leases. Returns `.count`.
    case cancel(ids: [UInt64], reason: String? = nil)
    /// Returns the messages to the queue without counting an attempt.
    case release([Lease], delay: Duration? = nil, reason: String? = nil)
    /// Returns `.extended`.
    case extend([Lease], duration: Duration? = nil)
    /// Retries these dead or waiting messages, or all dead ones; `discard` closes only dead ones. Returns `.count`.
    /// A redrive of all messages runs in steps, so a failure may leave it incomplete.
    case redrive(ids: [UInt64]?, discard: Bool = false)
    /// Deletes copies that this consumer moved to `deadTo` and, unless `discard` is set, sends them to their original
    /// recipient again. Skips other messages. Returns `.count`.
    /// - Parameter readAt: an index that was applied before the copies were read.
    case redriveMoved([Message], discard: Bool = false, readAt: UInt64 = .max)
    /// Stores each message, unless the consumer has seen its key within `ConsumerLimits.deduplicationWindow`. Returns
    /// `.stored`. The payloads are from `Command.unstampedPayload(of:)`.
    case sendOnce([(key: UInt128, payload: [UInt8])])
    /// Returns `.moveTask`.
    case startMove(MoveTask.Definition)
    /// Stops the running task with this id, and returns `.moveTask`.
    case cancelMove(HybridTimestamp)

    /// Creates the consumer or replaces its settings.
    package static func put(_ settings: ConsumerSettings, start: Position = .after(0)) -> Self {
        .set(start: start) { _ in .success(settings) }
    }

    fileprivate func validate(storesMessages: Bool = false) throws(ConsumerError) {
        typealias Limits = ConsumerLimits
        let batch = 1...Limits.batchMax
        switch self {
        case .set, .change, .remove, .retire, .seek, .purge, .redriveMoved, .cancelMove: break
        case .sendOnce(let messages): try Limits.require(messages.count, in: batch, "messages", of: "items")
        case .startMove(let definition):
            try Limits.requireName(definition.destination, "destination")
            try Limits.require(definition.rate ?? 1, in: 1...Int(UInt32.max), "rate")
        case .lease(let max, let duration, _, let worker):
            try Limits.require(worker?.utf8.count ?? 1, in: 1...Limits.workerBytesMax, "worker", of: "bytes")
            try Limits.require(max, in: batch, "max")
            try Limits.require(duration, atMost: Limits.leaseMax, "for")
        case .ack(let leases, _): try Limits.require(leases.count, in: batch, "leases", of: "items")
        case .scheduling(let drafts, let ack):
            try Limits.require(drafts.count, in: 1...Int.max, "send", of: "items")
            try ack.validate(storesMessages: true)
        case .ackThrough(let through, let from, let send, _):
            guard storesMessages || !send.isEmpty else { return }
            guard let from else { throw .invalid(field: "from", rule: "is required with through and send") }
            guard through > from else { throw .invalid(field: "through", rule: "must be greater than from with send") }
        case .nack(let leases, let delay, _, _, _), .release(let leases, let delay, _):
            try Limits.require(leases.count, in: batch, "leases", of: "items")
            try Limits.require(delay, atMost: Limits.delayMax, "delay")
        case .extend(let leases, let duration):
            try Limits.require(leases.count, in: batch, "leases", of: "items")
            try Limits.require(duration, atMost: Limits.leaseMax, "for")
        case .cancel(let ids, _): try Limits.require(ids.count, in: batch, "ids", of: "items")
        case .redrive(let ids, _): try Limits.require(ids?.count ?? 1, in: batch, "ids", of: "items")
        }
    }
}

/// The unread jobs that a seek skips among handled ones. The state can't list them, but lookups need their outcomes.
package struct UnreadJobs: Sendable {
    package static let countMax: Int = 100_000

    package var jobs: [(id: UInt64, lane: LaneKey)] = []
    /// The list is complete up to this id.
    package var through: UInt64 = 0

    package init() {}
}

/// The result of a successful request. Handlers read it through `TypedRequest`, which knows the case of each request.
package enum ConsumerResult: Hashable, Sendable {
    case done
    indirect case consumer(Consumer, isNew: Bool)
    case leased([LeasedMessage])
    case extended(until: Timestamp)
    case count(Int)
    /// How many of the first messages are now deleted. An erasure through `index` covers them. If workers were running
    /// any, `leasedUntil` is the end of the last lease.
    case deleted(Int, index: UInt64, leasedUntil: Timestamp? = nil)
    case sent(ids: ClosedRange<UInt64>, stamps: [HybridTimestamp])
    /// The id of each message. A duplicate has the id of its original.
    case stored([UInt64])
    case moveTask(MoveTask)
    case scheduled([ScheduledDraft])
    indirect case recurring(Recurring, isNew: Bool)
    indirect case hook(Hook, isNew: Bool)
    /// These log entries were already stored under the idempotency key. The caller checks that they match.
    case repeated(ids: ClosedRange<UInt64>)
}

/// Why a request changed nothing.
package enum ConsumerError: Error, Hashable, Sendable {
    /// `rule` completes a sentence that begins with the field's name.
    case invalid(field: String, rule: String)
    case noSuchConsumer
    /// The consumer exists with another filter.
    indirect case consumerDiffers(ConsumerSettings)
    case positionDiffers(after: UInt64)
    case leaseLost([Lease])
    /// The scheduled message or move task has ended, or the id was never assigned.
    case noSuchMessage
    case stateFull
    /// A compaction or another request has changed what the caller has read. The caller should read again.
    case outdatedRead
    /// A lease request ran out of time while the primary searched the stored messages. A retry continues the search.
    case stillSearching
    /// The scheduled messages of this recipient have used up their share of the state.
    case schedulesFull(recipient: String)
    /// The keys of `sendOnce` have used up the consumer's share of the state.
    case tooManyKeys
    /// Messages are deleted faster than compaction removes them.
    case tooManyDeletions
    case noSuchRecurring
    case recurringFull(RecurringLimits.Share)
    /// The closure of a `set` operation rejected the change.
    case updateRejected(UpdateRejection)
}

/// Carries an error from the closure of a `set` operation back to its caller. Compared by its description.
package struct UpdateRejection: Hashable, Sendable {
    package let error: any Error

    package init(_ error: any Error) { self.error = error }

    package static func == (left: Self, right: Self) -> Bool { "\(left.error)" == "\(right.error)" }

    package func hash(into hasher: inout Hasher) { hasher.combine("\(error)") }
}
