import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemQueueAPI
import TandemSecurity
import TandemSharedAPI

/// `ReceiveMessage`.
extension SQSCall {
    func receive() throws {
        let fields = try fields(
            "QueueUrl",
            "MaxNumberOfMessages",
            "VisibilityTimeout",
            "WaitTimeSeconds",
            "AttributeNames",
            "MessageSystemAttributeNames",
            "MessageAttributeNames",
            "ReceiveRequestAttemptId"
        )
        let name = try fields.queueName()
        let selection = try AttributeSelection(fields)
        let count = try fields.number("MaxNumberOfMessages", in: 1...Queue.receiveMax) ?? 1
        let visibility = try fields.number("VisibilityTimeout", in: Queue.visibilityRange).map { Duration.seconds($0) }
        let requestedWait = try fields.number("WaitTimeSeconds", in: Queue.Setting.wait.range)
        let attemptID = name.text.isFIFOName ? try fields.token("ReceiveRequestAttemptId") : nil
        let attempt = attemptID.map { ReceiveAttempts.Key(queue: name, id: $0) }
        try requireWork(on: name)
        call.settings(of: name) { settings in
            let queue = try queue(name, settings)
            // Derive the elapsed time from `wait`, which a forwarding node reduces by the time already spent.
            let elapsed = max(.zero, .seconds(Queue.Setting.wait.range.upperBound) - call.wait)
            let wait = .seconds(requestedWait ?? queue[.wait]) - elapsed
            let render: @Sendable ([LeasedMessage]) -> Response = { deliveries in
                guard !deliveries.isEmpty else { return .sqs() }
                return .sqs { $0.add("Messages", objects: deliveries) { selection.write($1, from: queue, to: &$0) } }
            }
            let lease: @Sendable () -> Void = {
                call.leases.lease(from: name, max: count, for: visibility, wait: wait, mayDeliverAgain: attempt != nil)
                {
                    deliveries in
                    if let attempt, !deliveries.isEmpty { attempts.remember(deliveries, as: attempt) }
                    return render(deliveries)
                }
            }
            guard let attempt, let earlier = attempts[attempt] else { return lease() }
            call.leases.deliverAgain(earlier, of: name, for: visibility, render: render, otherwise: lease)
        }
    }
}

/// The attributes that a receiver has asked for.
private struct AttributeSelection: Sendable {
    private let system: [String]
    private let custom: [String]

    init(_ fields: JSONFields) throws {
        system = try fields.strings("AttributeNames") + fields.strings("MessageSystemAttributeNames")
        custom = try fields.strings("MessageAttributeNames")
    }

    func write(_ delivery: LeasedMessage, from queue: Queue, to json: inout [UInt8]) {
        let message = delivery.message
        let parts = MessageParts(message)
        let digest = parts.body.md5
        let deduplicationID = parts.deduplicationID(in: queue)
        let number = message.dead?.id ?? message.scheduled ?? message.id
        let id = queue.messageID(number, digest: deduplicationID?.md5 ?? digest)
        json.add("MessageId", id)
        json.add("ReceiptHandle", "\(queue.name.text):\(delivery.lease.description)")
        json.add("Body", parts.body)
        json.add("MD5OfBody", Crypto.hex(digest))
        if !system.isEmpty {
            // The first receive time is known only on the first attempt, because only the latest lease is stored.
            let firstReceived = delivery.attempt == 1 ? delivery.lease.stamp.timestamp : message.timestamp
            var values = [
                "SenderId": message.sender, "SentTimestamp": "\(message.timestamp.millisecondsSinceEpoch)",
                "ApproximateReceiveCount": "\(delivery.attempt + (message.dead?.attempts ?? 0))",
                "ApproximateFirstReceiveTimestamp": "\(firstReceived.millisecondsSinceEpoch)",
            ]
            values["AWSTraceHeader"] = parts.attributes[MessageParts.trace]
            values["DeadLetterQueueSourceArn"] = message.dead.map { Queue.arnPrefix + $0.consumer }
            values["MessageGroupId"] = message.group
            // A dead letter gets a new one. If a client sent it back with the original one, the source would drop it.
            values["MessageDeduplicationId"] = queue.isFIFO && message.dead != nil ? id : deduplicationID
            values["SequenceNumber"] = queue.isFIFO ? Queue.sequenceNumber(of: message.id) : nil
            json.add("Attributes", system.contains("All") ? values : values.filter { system.contains($0.key) })
        }
        let attributes = parts.attributes.compactMap { includes($0) ? MessageAttribute.restore($0, from: $1) : nil }
        guard !attributes.isEmpty else { return }
        json.add("MD5OfMessageAttributes", MessageAttribute.md5(of: attributes))
        json.addObject("MessageAttributes") { json in for attribute in attributes { attribute.write(to: &json) } }
    }

    private func includes(_ name: String) -> Bool {
        !name.hasPrefix(MessageParts.reservedPrefix)
            && custom.contains {
                [name, "All", "*"].contains($0) || $0.hasSuffix(".*") && name.hasPrefix($0.dropLast(2))
            }
    }
}
