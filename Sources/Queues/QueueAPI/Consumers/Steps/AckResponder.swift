import HTTPTypes
import Synchronization
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemReplica
import TandemSecurity
import TandemSharedAPI

/// Responds to an ack, and adds the deliveries for its `next`.
///
/// The ack alone decides the status, so a client can always tell whether it was stored. If the lease request fails for
/// any reason, the response only lacks deliveries.
struct AckResponder: AttemptPart {
    let step: ConsumerAttempt

    /// Performs an ack, and the lease request `next` if there is one.
    ///
    /// - Parameter reply: sends the response to the ack through the given attempt, which adds the deliveries.
    func acknowledge<Value>(
        _ ack: TypedRequest<Value>,
        key: IdempotencyKey? = nil,
        next: ConsumerOperation?,
        reply: @escaping @Sendable (ConsumerAttempt, Value, _ copies: Int) throws -> Void
    ) {
        guard let next, case .consumer(let name, _, _) = ack.untyped else {
            return step.perform(ack.untyped, key: key) { try reply(step, ack.value(of: $0), $1) }
        }
        let results = Rendezvous<(result: ConsumerResult, copies: Int), Amendment> { acknowledged, amendment in
            var amended = step
            amended.pending.exchange = TransformingResponder(exchange: pending.exchange, amend: amendment)
            step.run { try reply(amended, ack.value(of: acknowledged.result), acknowledged.copies) }
        }
        let lease = NextLease(next) { outcome in
            queues.activity.record(.consumer(name, next), outcome, holder: caller.token?.claims.slotHolder, at: now)
            let deliveries: [LeasedMessage] = if case .success(.leased(let leased), _) = outcome { leased } else { [] }
            results.provide(second: amendment(adding: deliveries, of: name))
        }
        step.perform(ack.untyped, key: key, leasing: lease) { results.provide(first: ($0, $1)) }
    }

    private typealias Amendment = @Sendable (inout Response) -> Void

    private func amendment(adding deliveries: [LeasedMessage], of name: ExactText) -> Amendment {
        let attachLeases = deliveries.isEmpty ? nil : step.leases.tracking(deliveries, of: name)
        let size = deliveries.indices.reduce(0) { $0 + deliveries[$1].message.approximateBytes }
        let isLarge = size > MemoryBudget.exemptBytesMax
        let memory = node.configuration.server.memory
        let reservation = isLarge ? memory.reserve(size, for: .responses, share: caller.memoryShare) : nil
        // Release the leases instead of waiting for memory, which would delay the ack's response.
        if isLarge, reservation == nil { return amendment(adding: [], of: name) }
        return { response in
            guard response.status.kind == .successful else { return }
            response.add(deliveries, size: size)
            response.reservation = reservation
            attachLeases?(&response)
        }
    }
}

extension Response {
    /// Converts the successful response to an ack into that to an ack with `next`.
    fileprivate mutating func add(_ deliveries: [LeasedMessage], size: Int) {
        let sent = body
        body = .object { json in
            json.reserveCapacity(size + sent.count)
            json.add("deliveries", objects: deliveries) { $0.add($1) }
            guard !sent.isEmpty else { return }
            json.append(jsonKey: "sent")
            json += sent
        }
        if status == .noContent {
            status = .ok
            headers[.contentType] = MediaType.json
        }
    }
}

extension AckRequest {
    /// Makes the ack proceed without its `next`, even on a primary that does not know why. The response has no
    /// deliveries.
    func withholdingNext(from exchange: any Responder) -> any Responder {
        let body = [UInt8].object { json in
            json.add("leases", leases.map(\.description))
            guard let send else { return }
            json.append(jsonKey: "send")
            json += send
        }
        return TransformingResponder(exchange: exchange, replacement: exchange.request.replacing(body: body)) {
            if $0.status.kind == .successful { $0.add([], size: 0) }
        }
    }
}

/// Calls a function once two values have arrived, in any order and from any threads.
private final class Rendezvous<First: Sendable, Second: Sendable>: Sendable {
    private let values = Mutex<(first: First?, second: Second?)>((nil, nil))
    private let body: @Sendable (First, Second) -> Void

    init(_ body: @escaping @Sendable (First, Second) -> Void) { self.body = body }

    func provide(first: First) {
        let second = values.withLock { values in
            if values.second == nil { values.first = first }
            return values.second.take()
        }
        if let second { body(first, second) }
    }

    func provide(second: Second) {
        let first = values.withLock { values in
            if values.first == nil { values.second = second }
            return values.first.take()
        }
        if let first { body(first, second) }
    }
}
