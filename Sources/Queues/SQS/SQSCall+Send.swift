import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemQueueAPI
import TandemSecurity
import TandemSharedAPI

/// `SendMessage` and `SendMessageBatch`.
extension SQSCall {
    static let sendFields = [
        "MessageBody", "DelaySeconds", "MessageAttributes", "MessageSystemAttributes", "MessageDeduplicationId",
        "MessageGroupId",
    ]

    func send(isBatch: Bool) throws {
        let batch = try Batch(call.request, fields: Self.sendFields, isBatch: isBatch)
        let name = batch.queue
        let messages = batch.parse { try OutgoingMessage($0, trace: call.request.header(.adapterTrace)) }
        let limit = Queue.Setting.size.range.upperBound
        guard !isBatch || messages.values.reduce(0, { $0 + $1.size }) <= limit else {
            throw SQSError(.batchRequestTooLong, "The messages of a batch can have at most \(limit) bytes in total.")
        }
        call.settings(of: name) { settings in
            let queue = try queue(name, settings)
            if queue.isFIFO { for message in messages.values { try message.requireFIFOFields(for: queue) } }
            let results = messages.map { try $0.prepared(for: queue, limits: call.messageLimits) }
            guard !results.values.isEmpty else { return call.respond { results.response() } }
            try store(results.values, in: queue) { ids in
                guard ids.count == results.values.count else {
                    throw SQSError(.internalFailure, "An earlier attempt was stored, but the queue has changed since.")
                }
                call.respond { results.response { $1.writeResult(id: ids[$2], in: queue, to: &$0) } }
            }
        }
    }

    private func store(
        _ messages: [PreparedMessage],
        in queue: Queue,
        then next: @escaping @Sendable ([UInt64]) throws -> Void
    ) throws {
        guard queue.isFIFO else { return try call.writer.store(messages.map(\.draft), then: next) }
        let keyed: [(key: UInt128, draft: Draft)] = messages.map { message in
            // Neither id can contain a space.
            let scope = queue.deduplicatesByGroup ? message.draft.group ?? "" : ""
            return (UInt128(digest: "\(scope) \(message.deduplicationID ?? "")".sha256), message.draft)
        }
        try call.writer.storeOnce(keyed, for: queue.name, then: next)
    }
}

private struct OutgoingMessage: Sendable {
    let body: String
    let delay: Int?
    let group: String?
    let deduplicationID: String?
    let attributes: [MessageAttribute]
    let system: [MessageAttribute]
    private let trace: String?

    var size: Int { attributes.reduce(body.utf8.count) { $0 + $1.size } }

    /// - Parameter trace: the request's trace header, which applies unless the message has its own.
    init(_ fields: JSONFields, trace: String?) throws {
        body = try fields.freeText("MessageBody") ?? ""
        guard !body.isEmpty else { throw SQSError.missing("MessageBody") }
        guard body.isXMLText else {
            throw SQSError(.invalidMessageContents, "The body has a character that XML forbids. Encode it as base64.")
        }
        delay = try fields.number("DelaySeconds", in: Queue.Setting.delay.range)
        group = try fields.token("MessageGroupId")
        deduplicationID = try fields.token("MessageDeduplicationId")
        attributes = try MessageAttribute.read("MessageAttributes", of: fields)
        system = try MessageAttribute.read("MessageSystemAttributes", of: fields)
        guard system.allSatisfy({ $0.name == "AWSTraceHeader" && $0.type == "String" && $0.size <= 4096 }) else {
            throw SQSError(
                .invalidParameterValue,
                "The only system attribute is the String AWSTraceHeader, up to 4 KB."
            )
        }
        self.trace = system.first?.value ?? trace
    }

    /// These errors fail a whole batch.
    func requireFIFOFields(for queue: Queue) throws(SQSError) {
        guard group != nil else { throw .missing("MessageGroupId") }
        guard deduplicationID != nil || queue.deduplicatesByContent else {
            throw SQSError(
                .invalidParameterValue,
                "A message needs a MessageDeduplicationId, unless its queue has ContentBasedDeduplication."
            )
        }
    }

    func prepared(for queue: Queue, limits: MessageLimits) throws(SQSError) -> PreparedMessage {
        let sizeMax = min(queue[.size], limits.contentBytesMax)
        guard size <= sizeMax else {
            let limit = sizeMax == queue[.size] ? "MaximumMessageSize" : "the nodes' --max-message"
            throw SQSError(.invalidParameterValue, "The message exceeds \(limit), \(sizeMax) bytes.")
        }
        guard queue.isFIFO || deduplicationID == nil else {
            throw SQSError(.invalidParameterValue, "MessageDeduplicationId is valid only for FIFO queues.")
        }
        guard !queue.isFIFO || (delay ?? 0) == 0 else {
            throw SQSError(.invalidParameterValue, "In a FIFO queue, set DelaySeconds on the queue, not on a message.")
        }
        var parts = MessageParts(body: body)
        for attribute in attributes { parts.attributes[attribute.name] = attribute.stored }
        parts.attributes[MessageParts.trace] = trace
        parts.attributes[MessageParts.deduplicationID] = deduplicationID
        var draft = parts.draft(to: queue.name)
        // `RetentionSweep` applies the current period, but it knows only the monitored consumers.
        let isSwept = queue.settings.isMonitored
        draft.expires = .after(isSwept ? ConsumerSettings.retentionPeriodMax : .seconds(queue[.retention]))
        if let group { draft.group = group }
        if !queue.isFIFO, case let delay = delay ?? queue[.delay], delay > 0 { draft.deliver = .after(.seconds(delay)) }
        // The size is checked above. Base64 can make the stored form of binary attributes a third larger.
        if let violation = limits.ignoringContentSize.violation(of: draft) { throw SQSError(violation) }
        return PreparedMessage(message: self, draft: draft, deduplicationID: parts.deduplicationID(in: queue))
    }
}

extension SQSError {
    /// Names the field as SQS does.
    init(_ violation: Draft.Violation) {
        let names = ["content": "MessageBody", "attributes": "MessageAttributes", "group": "MessageGroupId"]
        self.init(.invalidParameterValue, "\(names[violation.field] ?? "The \(violation.field)") \(violation.rule).")
    }
}

private struct PreparedMessage: Sendable {
    let message: OutgoingMessage
    let draft: Draft
    /// Nil in a standard queue.
    let deduplicationID: String?

    func writeResult(id: UInt64, in queue: Queue, to json: inout [UInt8]) {
        let digest = message.body.md5
        json.add("MessageId", queue.messageID(id, digest: deduplicationID?.md5 ?? digest))
        json.add("MD5OfMessageBody", Crypto.hex(digest))
        json.add("MD5OfMessageAttributes", MessageAttribute.md5(of: message.attributes))
        json.add("MD5OfMessageSystemAttributes", MessageAttribute.md5(of: message.system))
        if queue.isFIFO { json.add("SequenceNumber", Queue.sequenceNumber(of: id)) }
    }
}
