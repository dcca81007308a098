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
    private static let leasesExample = #"{"leases":["7-19ab1f3c2580000"]}"#

    func lease(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let fields = try fields(of: call, JSONFields.leaseRequestNames, example: nil)
        guard call.exchange.request.header(.idempotencyKey) == nil else {
            throw Problem(.invalidKey, "A lease can't be replayed. Remove Idempotency-Key.")
        }
        let (count, duration) = try fields.leaseRequest()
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
        let fields = try fields(of: call, ["leases", "through", "from", "send", "next"], example: Self.leasesExample)
        let (through, from) = (try fields.id("through"), try fields.id("from"))
        guard (through == nil) != (fields["leases"] == nil) else {
            throw Problem(.invalidBody, "Give either leases (for a work queue) or through (for a mailbox).")
        }
        if from != nil, through == nil { throw .invalidField("from", "requires through") }
        let next = try fields.nextLease()
        if next != nil, through != nil { throw .invalidField("next", "requires leases") }
        let leases = through == nil ? try fields.leases() : []
        let operation: @Sendable ([[UInt8]]) -> ConsumerOperation = { send in
            through.map { .ackThrough($0, from: from, send: send) } ?? .ack(leases, send: send)
        }
        let key = try IdempotencyKey.read(from: call.exchange.request, scope: call.caller.token?.owner ?? "")
        let source = try fields.value("send", "an array of messages") {
            if case .array(let text) = $0 { text } else { nil }
        }
        guard let source, !source.dropFirst().dropLast().allSatisfy(\.isJSONWhitespace) else {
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
            step.admit(bytes: body.payloadBytes) { [self] admission in
                step.acknowledge(change, key: key, next: next) { [self] step, result, copies in
                    admission?.correct(to: 0)
                    switch result {
                    case .sent(let ids, let stamps):
                        step.respond { reply.response(ids: ids, .synced(copies: copies)) { stamps[$0] } }
                    case .repeated(let ids): log.replay(reply, ids: ids, copies: copies, to: step.pending.exchange)
                    default: preconditionFailure("an ack with messages is new or repeated")
                    }
                }
            }
        }
    }

    func reject(_ call: RoutedRequest) throws(Problem) {
        let fields = try fields(of: call, ["leases", "delay", "reason", "dead"], example: Self.leasesExample)
        let delay = try fields.duration("delay", in: .zero...ConsumerLimits.delayMax)
        let operation = try ConsumerOperation.nack(
            fields.leases(),
            delay: delay,
            reason: fields.string("reason"),
            dead: fields.flag("dead")
        )
        try perform(operation, for: call, isRepeatable: true)
    }

    func release(_ call: RoutedRequest) throws(Problem) {
        let fields = try fields(of: call, ["leases", "delay"], example: Self.leasesExample)
        let delay = try fields.duration("delay", in: .zero...ConsumerLimits.delayMax)
        try perform(.release(fields.leases(), delay: delay), for: call, isRepeatable: true)
    }

    func extend(_ call: RoutedRequest) throws(Problem) {
        let fields = try fields(of: call, ["leases", "for"], example: Self.leasesExample)
        try perform(.extend(fields.leases(), duration: fields.leaseDuration("for")), for: call, isRepeatable: true)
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

    /// Parses a JSON body. The types that `curl -d` and `fetch` send by default count as JSON too.
    ///
    /// - Parameter example: nil if the body is optional.
    func fields(
        of call: RoutedRequest,
        _ names: [String],
        ignoring ignored: [String] = [],
        example: String?
    ) throws(Problem) -> JSONFields {
        let request = call.exchange.request
        let header = request.header(.contentType) ?? MediaType.text
        if header != MediaType.json, request.contentCoding == nil,
            [MediaType.form, MediaType.text].contains(MediaType(header)?.name)
        {
            // Check the origin, because browsers send these types without a preflight request.
            try messages.origins.requireOwnPage(request)
        } else {
            try MediaType.requireJSON(request)
        }
        try MediaType.requireAcceptsJSON(request)
        let body = request.body.isEmpty && example == nil ? Array("{}".utf8) : request.body
        return try JSONFields(body: body, names: names, ignoring: ignored, example: example ?? "{}")
    }
}
