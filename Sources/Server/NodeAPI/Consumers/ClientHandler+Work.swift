import Coding
import Consumers
import HTTPAPI
import HTTPServer
import HTTPTypes
import Messaging
import Node
import Security

/// The actions on a consumer: lease, ack, nack, release, extend and seek.
extension ClientHandler {
    func lease(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let (count, duration) = try messages.leaseRequest(in: call)
        // Safe to repeat: the leases of a lost response are released or expire, and the messages are delivered again.
        try begin(call, isRepeatable: true) { step in
            step.lease(from: name, max: count, for: duration, wait: step.wait) { deliveries in
                let isHeldBack = deliveries.isEmpty && step.replica.recentConsumers.isHeldBack(name)
                let json = [UInt8].object { json in
                    json.add("deliveries", objects: deliveries) { $0.add($1) }
                    json.add("heldBack", isHeldBack ? ConsumerReport.explanation(ofHeldBack: name) : nil)
                }
                return .json(text: json)
            }
        }
    }

    func acknowledge(_ call: RoutedRequest) throws(Problem) {
        let ack: AckRequest = try messages.ackRequest(in: call)
        var limited = call
        if ack.next != nil, authorizer?.isInDebt(call.caller) == true {
            limited.exchange = ack.withholdingNext(from: call.exchange)
            return try acknowledge(limited)
        }
        if ack.through != nil, ack.send != nil {
            // It needs no lease, so delaying leases would not limit what it sends.
            limited.settlesLease = false
            try authorizer?.requireNoDebt(call.caller)
        }
        try acknowledge(ack, in: limited)
    }

    private func acknowledge(_ ack: AckRequest, in call: RoutedRequest) throws(Problem) {
        let (through, from, leases) = (ack.through, ack.from, ack.leases)
        let next: ConsumerOperation? = ack.next.map { .lease(max: $0.count, duration: $0.duration) }
        let operation: @Sendable ([[UInt8]]) -> ConsumerOperation = { send in
            through.map { .ackThrough($0, from: from, send: send) } ?? .ack(leases, send: send)
        }
        let key = try IdempotencyKey.read(from: call.exchange.request, scope: call.caller.token?.owner ?? "")
        guard let source = ack.send else {
            let ack = ConsumerRequest.consumer(
                try call.consumerName(),
                operation([]),
                visible: call.caller.visibleFilters
            )
            return try begin(call, isRepeatable: from == nil) { step in
                step.acknowledge(ack, next: next) { $0.respond(with: $1, copies: $2) }
            }
        }
        let body = try MessageBody(nested: source, messages.bodyLimits)
        try acknowledge(call, sending: body, key: key, next: next, operation)
    }

    private func acknowledge(
        _ call: RoutedRequest,
        sending body: MessageBody,
        key: IdempotencyKey?,
        next: ConsumerOperation?,
        _ operation: ([[UInt8]]) -> ConsumerOperation
    ) throws(Problem) {
        let request = call.exchange.request
        try call.caller.requireSend(body)
        try authorizer?.charge(call, messages: body.payloads.count, bodyBytes: request.body.count)
        try authorizer?.charge(call, storedBytes: body.payloadBytes, messages: body.payloads.count)
        if key == nil, let overdue = body.overdue(at: replica.time) { throw overdue }
        guard !body.isScheduled else {
            return try acknowledge(call, operation([]), scheduling: body.drafts(), key: key, next: next)
        }
        let payloads = Command.adding(key, to: body.payloads)
        let change = ConsumerRequest.consumer(
            try call.consumerName(),
            operation(payloads),
            visible: call.caller.visibleFilters
        )
        let reply = SendResponse(body: body, preference: Preferences(request.header(.prefer)).return, reservation: nil)
        try begin(call, isRepeatable: key != nil) { [self] step in
            step.acknowledge(change, key: key, next: next) { [self] step, result, copies in
                switch result {
                case .sent(let ids, let stamps):
                    step.respond { reply.response(ids: ids, .synced(copies: copies)) { stamps[$0] } }
                case .repeated(let ids): log.replay(reply, ids: ids, copies: copies, to: step.pending.exchange)
                default: preconditionFailure("an ack with messages is new or repeated")
                }
            }
        }
    }

    /// Handles a nack, a release or an extension.
    func changeLeases(_ change: LeaseChange) -> Route.Handler {
        { [self] call throws(Problem) in
            try perform(messages.operation(change, in: call), for: call, isRepeatable: true)
        }
    }

    func seek(_ call: RoutedRequest) throws(Problem) {
        guard let position = try fields(of: call, ["after"], example: #"{"after":0}"#).position("after") else {
            throw .invalidField("after", "is missing; it must be a message id or \"latest\"")
        }
        try perform(.seek(position), for: call)
    }

    func perform(_ operation: ConsumerOperation, for call: RoutedRequest, isRepeatable: Bool = false) throws(Problem) {
        try MediaType.requireAcceptsJSON(call.exchange.request)
        let change = ConsumerRequest.consumer(try call.consumerName(), operation, visible: call.caller.visibleFilters)
        try begin(call, isRepeatable: isRepeatable) { $0.perform(change, then: $0.respond(with:copies:)) }
    }

    func fields(
        of call: RoutedRequest,
        _ names: [String],
        ignoring ignored: [String] = [],
        example: String?
    ) throws(Problem) -> JSONFields {
        try messages.fields(of: call, names, ignoring: ignored, example: example)
    }
}
