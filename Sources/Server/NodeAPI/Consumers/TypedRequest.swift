package import Consumers
package import Messaging

/// A `ConsumerRequest` that names the type of its result. Only this file knows which `ConsumerResult` each request has.
package struct TypedRequest<Value: Sendable>: Sendable {
    let untyped: ConsumerRequest
    fileprivate let extract: @Sendable (ConsumerResult) -> Value?

    func value(of result: ConsumerResult) -> Value {
        guard let value = extract(result) else { preconditionFailure("the result is not a \(Value.self)") }
        return value
    }

    package static func consumer(
        _ name: ExactText,
        _ operation: TypedOperation<Value>,
        visible: (@Sendable (MessageFilter) -> Bool)? = nil
    ) -> Self {
        Self(untyped: .consumer(name, operation.untyped, visible: visible), extract: operation.extract)
    }

    static func ignoringResult(_ request: ConsumerRequest) -> Self where Value == Void {
        Self(untyped: request) { _ in () }
    }

    static func schedule(_ drafts: [(draft: Draft, deliver: Expiry)]) -> Self where Value == Keyed<[ScheduledDraft]> {
        Self(untyped: .schedule(drafts)) { $0.asScheduled }
    }

    static func cancelSchedules(_ envelopes: [UInt64: Envelope]) -> Self where Value == Int {
        Self(untyped: .cancelSchedules(envelopes)) { $0.asCount }
    }

    /// - Parameter request: has the action `set`.
    static func setRecurring(_ request: RecurringRequest) -> Self where Value == (Recurring, isNew: Bool) {
        Self(untyped: .recurring(request)) { if case .recurring(let set, let isNew) = $0 { (set, isNew) } else { nil } }
    }

    static func setHook(
        _ name: ExactText,
        for provider: Hook.Provider,
        _ update: @escaping @Sendable (Hook?) throws -> Hook
    ) -> Self
    where Value == (Hook, isNew: Bool) {
        Self(untyped: .hook(name, provider: provider, update)) {
            if case .hook(let hook, let isNew) = $0 { (hook, isNew) } else { nil }
        }
    }
}

/// A `ConsumerOperation` that names the type of its result.
package struct TypedOperation<Value: Sendable>: Sendable {
    fileprivate let untyped: ConsumerOperation
    fileprivate let extract: @Sendable (ConsumerResult) -> Value?

    package static func ignoringResult(_ operation: ConsumerOperation) -> Self where Value == Void {
        Self(untyped: operation) { _ in () }
    }

    static func set(
        start: ConsumerOperation.Position,
        skipping skipped: Departures?,
        _ update: @escaping @Sendable (ConsumerSettings?) -> Result<ConsumerSettings, ConsumerError>
    ) -> Self where Value == (Consumer, isNew: Bool) {
        Self(untyped: skipped.map { .change(unread: $0, update) } ?? .set(start: start, update)) {
            if case .consumer(let consumer, let isNew) = $0 { (consumer, isNew) } else { nil }
        }
    }

    static func lease(max: Int, duration: Duration?, wait: Duration, worker: String?) -> Self
    where Value == [LeasedMessage] {
        Self(untyped: .lease(max: max, duration: duration, wait: wait, worker: worker)) {
            if case .leased(let deliveries) = $0 { deliveries } else { nil }
        }
    }

    /// - Parameter extend: an `.extend`. The result is the new end of its leases.
    static func extending(_ extend: ConsumerOperation) -> Self where Value == Timestamp {
        Self(untyped: extend) { if case .extended(let until) = $0 { until } else { nil } }
    }

    /// - Parameter ack: an ack whose `send` is not empty.
    static func sending(with ack: ConsumerOperation) -> Self
    where Value == Keyed<(ids: ClosedRange<UInt64>, stamps: [HybridTimestamp])> {
        Self(untyped: ack) { if case .sent(let ids, let stamps) = $0 { .new((ids, stamps)) } else { $0.asRepeated() } }
    }

    static func scheduling(_ drafts: [(draft: Draft, deliver: Expiry)], with ack: ConsumerOperation) -> Self
    where Value == Keyed<[ScheduledDraft]> {
        Self(untyped: .scheduling(drafts, with: ack)) { $0.asScheduled }
    }

    static func sendOnce(_ messages: [(key: UInt128, payload: [UInt8])]) -> Self where Value == [UInt64] {
        Self(untyped: .sendOnce(messages)) { if case .stored(let ids) = $0 { ids } else { nil } }
    }

    package static func redrive(ids: [UInt64]?, discard: Bool = false) -> Self where Value == Int {
        Self(untyped: .redrive(ids: ids, discard: discard)) { $0.asCount }
    }

    static func cancel(ids: [UInt64], reason: String?) -> Self where Value == Int {
        Self(untyped: .cancel(ids: ids, reason: reason)) { $0.asCount }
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

/// The result of a request that may have an idempotency key.
enum Keyed<Value: Sendable>: Sendable {
    case new(Value)
    /// An earlier request with the same key stored these log entries.
    case repeated(ClosedRange<UInt64>)
}

extension ConsumerResult {
    fileprivate var asCount: Int? { if case .count(let count) = self { count } else { nil } }
    fileprivate var asMoveTask: MoveTask? { if case .moveTask(let task) = self { task } else { nil } }
    fileprivate var asScheduled: Keyed<[ScheduledDraft]>? {
        if case .scheduled(let drafts) = self { .new(drafts) } else { asRepeated() }
    }

    fileprivate func asRepeated<Value>() -> Keyed<Value>? {
        if case .repeated(let ids) = self { .repeated(ids) } else { nil }
    }
}
