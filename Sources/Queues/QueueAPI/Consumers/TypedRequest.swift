package import TandemBroker
package import TandemConsumers
import TandemSharedAPI

/// A `ConsumerRequest` together with the type of its result, so that a handler can't read another kind of result.
///
/// The replica needs one type for all requests and one for all results. Only this file knows which belong together.
/// A caller that ignores the result can use a plain `ConsumerRequest`.
package struct TypedRequest<Value: Sendable>: Sendable {
    package let untyped: ConsumerRequest
    /// Returns nil for a result of another kind.
    fileprivate let extract: @Sendable (ConsumerResult) -> Value?

    /// Throws only if the dispatcher has a bug. The request may have taken effect, so its outcome is unknown.
    func value(of result: ConsumerResult) throws(Problem) -> Value {
        guard let value = extract(result) else {
            throw Problem(.timedOut, "The primary returned the result of another kind of request. Report this bug.")
        }
        return value
    }

    static func ignoringResult(of request: ConsumerRequest) -> Self where Value == Void {
        Self(untyped: request) { _ in () }
    }

    static func schedule(_ drafts: [(draft: Draft, deliver: Expiry)]) -> Self where Value == Keyed<[ScheduledDraft]> {
        Self(untyped: .schedule(drafts)) { $0.asScheduled }
    }

    /// The result is the number of cancelled messages.
    static func cancelSchedules(_ envelopes: [UInt64: Envelope]) -> Self where Value == Int {
        Self(untyped: .cancelSchedules(envelopes)) { $0.asCount }
    }

    /// See `ConsumerResult.deleted`.
    static func deleteMessages(_ messages: [MessageDeletion], readAt: UInt64) -> Self
    where Value == (count: Int, index: UInt64, leasedUntil: Timestamp?) {
        Self(untyped: .deleteMessages(messages, readAt: readAt)) { result in
            guard case .deleted(let count, let index, let leasedUntil) = result else { return nil }
            return (count, index, leasedUntil)
        }
    }

    /// - Parameter request: its action is `set`.
    static func setRecurring(_ request: RecurringRequest) -> Self where Value == Defined<Recurring> {
        Self(untyped: .recurring(request)) { result in
            guard case .recurring(let recurring, let isNew) = result else { return nil }
            return Defined(resource: recurring, isNew: isNew)
        }
    }

    static func setHook(
        _ name: ExactText,
        provider: Hook.Provider?,
        _ update: @escaping @Sendable (Hook?) throws -> Hook
    ) -> Self where Value == Defined<Hook> {
        Self(untyped: .hook(name, provider: provider, update)) { result in
            guard case .hook(let hook, let isNew) = result else { return nil }
            return Defined(resource: hook, isNew: isNew)
        }
    }
}

/// A `ConsumerOperation` together with the type of its result. The cases of `ConsumerOperation` describe the effects.
package struct TypedOperation<Value: Sendable>: Sendable {
    let untyped: ConsumerOperation
    /// Returns nil for a result of another kind.
    fileprivate let extract: @Sendable (ConsumerResult) -> Value?

    /// The request that performs this operation on a consumer. One whose filter is not `visible` counts as missing.
    package func on(_ name: ExactText, visible: (@Sendable (ConsumerSettings) -> Bool)? = nil) -> TypedRequest<Value> {
        TypedRequest(untyped: .consumer(name, untyped, visible: visible), extract: extract)
    }

    static func ignoringResult(of operation: ConsumerOperation) -> Self where Value == Void {
        Self(untyped: operation) { _ in () }
    }

    /// - Parameter operation: a `set` or a `change`.
    static func defining(_ operation: ConsumerOperation) -> Self where Value == Defined<Consumer> {
        Self(untyped: operation) { result in
            guard case .consumer(let consumer, let isNew) = result else { return nil }
            return Defined(resource: consumer, isNew: isNew)
        }
    }

    static func lease(max: Int, duration: Duration?, wait: Duration, worker: String?) -> Self
    where Value == [LeasedMessage] {
        Self(untyped: .lease(max: max, duration: duration, wait: wait, worker: worker)) { result in
            guard case .leased(let deliveries) = result else { return nil }
            return deliveries
        }
    }

    /// The result is the new end of the leases.
    static func extend(_ leases: [Lease], duration: Duration?) -> Self where Value == Timestamp {
        Self(untyped: .extend(leases, duration: duration)) { result in
            guard case .extended(let until) = result else { return nil }
            return until
        }
    }

    /// - Parameter payloads: at least one.
    static func ack(_ handled: HandledMessages, sending payloads: [[UInt8]], lost: Departures) -> Self
    where Value == Keyed<SentMessages> {
        assert(!payloads.isEmpty, "an ack without messages has no result")
        return Self(untyped: handled.ack(sending: payloads, lost: lost)) { result in
            switch result {
            case .sent(let ids, let stamps): .new(SentMessages(ids: ids, stamps: stamps))
            case .repeated(let ids): .repeated(ids)
            default: nil
            }
        }
    }

    static func ack(_ handled: HandledMessages, scheduling drafts: [(draft: Draft, deliver: Expiry)]) -> Self
    where Value == Keyed<[ScheduledDraft]> {
        Self(untyped: .scheduling(drafts, with: handled.ack())) { $0.asScheduled }
    }

    /// The result has the id of each message. A duplicate has the id of its original.
    static func sendOnce(_ messages: [(key: UInt128, payload: [UInt8])]) -> Self where Value == [UInt64] {
        Self(untyped: .sendOnce(messages)) { result in
            guard case .stored(let ids) = result else { return nil }
            return ids
        }
    }

    static func cancel(ids: [UInt64], reason: String? = nil) -> Self where Value == Int {
        Self(untyped: .cancel(ids: ids, reason: reason)) { $0.asCount }
    }

    static func redrive(ids: [UInt64]?, discard: Bool) -> Self where Value == Int {
        Self(untyped: .redrive(ids: ids, discard: discard)) { $0.asCount }
    }

    static func redriveMoved(_ copies: [Message], discard: Bool, readAt: UInt64) -> Self where Value == Int {
        Self(untyped: .redriveMoved(copies, discard: discard, readAt: readAt)) { $0.asCount }
    }

    static func startMove(_ definition: MoveTask.Definition) -> Self where Value == MoveTask {
        Self(untyped: .startMove(definition)) { $0.asMoveTask }
    }

    package static func cancelMove(_ id: HybridTimestamp) -> Self where Value == MoveTask {
        Self(untyped: .cancelMove(id)) { $0.asMoveTask }
    }
}

/// What an ack acknowledges.
enum HandledMessages: Sendable {
    case leases([Lease])
    /// All messages up to an id. With `from`, the consumer must be at that position.
    case through(UInt64, from: UInt64?)

    /// The id up to which the ack also passes unread messages; nil for leases.
    var lastID: UInt64? {
        guard case .through(let id, _) = self else { return nil }
        return id
    }

    /// - Parameter lost: the unread messages up to `lastID` that have expired or are beyond a limit.
    func ack(sending payloads: [[UInt8]] = [], lost: Departures = Departures()) -> ConsumerOperation {
        switch self {
        case .leases(let leases): .ack(leases, send: payloads)
        case .through(let id, let from): .ackThrough(id, from: from, send: payloads, lost: lost)
        }
    }
}

/// The result of a request that creates or replaces a named resource.
package struct Defined<Resource: Sendable>: Sendable {
    let resource: Resource
    package let isNew: Bool
}

/// The result of a request that may have an idempotency key.
enum Keyed<Value: Sendable>: Sendable {
    case new(Value)
    /// An earlier request with the same key stored these log entries. The caller checks that they match.
    case repeated(ClosedRange<UInt64>)
}

/// The messages that an ack has stored.
struct SentMessages: Sendable {
    let ids: ClosedRange<UInt64>
    /// One for each id.
    let stamps: [HybridTimestamp]
}

/// The results that several requests share.
extension ConsumerResult {
    fileprivate var asCount: Int? {
        guard case .count(let count) = self else { return nil }
        return count
    }

    fileprivate var asMoveTask: MoveTask? {
        guard case .moveTask(let task) = self else { return nil }
        return task
    }

    fileprivate var asScheduled: Keyed<[ScheduledDraft]>? {
        switch self {
        case .scheduled(let drafts): .new(drafts)
        case .repeated(let numbers): .repeated(numbers)
        default: nil
        }
    }
}
