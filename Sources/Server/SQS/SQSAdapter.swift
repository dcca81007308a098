import Coding
package import HTTPAPI
package import HTTPServer
import HTTPTypes
package import Messaging
package import NodeAPI
package import Security
import Synchronization

/// The JSON protocol of Amazon SQS for standard queues, on top of consumers.
package final class SQSAdapter: ConsumerAdapter {
    private let credentials: Credentials
    private let requestPrefix = UInt64.random(in: 0...UInt64.max)
    private let requestCount = Atomic<UInt64>(0)

    package init(credentials: Credentials) { self.credentials = credentials }

    package func recognizes(_ head: Request) -> Bool {
        guard head.method == .post else { return false }
        if head.isForwarded { return head.header(.adapterOperation) != nil }
        return head.header(.amzTarget) != nil || head.header(.authorization)?.hasPrefix(SignatureV4.algorithm) == true
    }

    /// Clients post to the endpoint or to the URL of a queue.
    package func mayLast(_ target: String) -> Bool {
        target == "/" || target.hasPrefix("/?wait=") || target.hasPrefix("/\(Queue.account)/")
    }

    package func normalize(_ request: Request, now: Timestamp?) throws(SQSError) -> Request {
        guard let target = request.header(.amzTarget) else {
            throw SQSError(
                .unsupportedProtocol,
                "Tandem supports only the JSON protocol of SQS. Upgrade the AWS SDK or CLI."
            )
        }
        let operation = target.hasPrefix("AmazonSQS.") ? String(target.dropFirst("AmazonSQS.".count)) : target
        let host = request.targetAuthority ?? request.header(.hostField) ?? "localhost"
        var headers: HTTPFields = [
            .hostField: host, .adapterOperation: operation,
            .adapterOrigin: (request.usesHTTPS ? "https://" : "http://") + host,
        ]
        headers[.authorization] = try authorization(of: request, now: now)
        // Derive the idempotency key from the invocation id, which an SDK keeps when it retries a call.
        if operation.hasPrefix("SendMessage"), let invocation = request.header(.invocationID) {
            headers[.idempotencyKey] =
                "sqs:" + Crypto.hex(Crypto.sha256(Array(invocation.utf8) + request.body).prefix(16))
        }
        // Assume the longest wait, because only the primary knows the queue's actual setting.
        let wait = operation == "ReceiveMessage" ? "\(Queue.Setting.wait.range.upperBound)s" : nil
        return Request(
            method: .post,
            target: wait.map { "/?wait=\($0)" } ?? "/",
            path: "/",
            query: wait.map { [("wait", $0)] } ?? [],
            headers: headers,
            body: request.body,
            transport: request.transport
        )
    }

    /// Verifies the signature, and returns the token that its access key encodes. An unknown key counts as no token.
    private func authorization(of request: Request, now: Timestamp?) throws(SQSError) -> String? {
        guard let secret = credentials.secret, let header = request.header(.authorization) else { return nil }
        guard header.hasPrefix(SignatureV4.algorithm) else { return header }
        let signature = try SignatureV4(header: header)
        guard let key = AccessKey(id: signature.keyID, secret: secret) else { return nil }
        if let now { try signature.verify(request, secretKey: key.secretKey, now: now) }
        return "Bearer \(key.token)"
    }

    package func messageCount(of request: Request) -> Int {
        let operation: String? = request.header(.adapterOperation)
        guard operation == "SendMessageBatch" else { return operation == "SendMessage" ? 1 : 0 }
        // Count an invalid body as one message. The handler reports the error.
        return (try? Batch(request, fields: SQSCall.sendFields, isBatch: true).entries.count) ?? 1
    }

    private static let audited: Set<String> = [
        "CreateQueue", "DeleteQueue", "PurgeQueue", "SetQueueAttributes", "TagQueue", "UntagQueue",
    ]

    package func auditedAction(of request: Request) -> AuditedAction? {
        guard let operation = request.header(.adapterOperation), Self.audited.contains(operation) else { return nil }
        // An invalid body has no target. The handler reports the error.
        let others: [String] = ["Attributes", "Tags", "TagKeys", "tags"]
        let isCreation: Bool = operation == "CreateQueue"
        let fields = try? JSONFields(request, [isCreation ? "QueueName" : "QueueUrl"] + others)
        let queue: String? = isCreation ? try? fields?.required("QueueName") : try? fields?.queueName().text
        return AuditedAction("SQS \(operation)", target: queue ?? "")
    }

    package func handle(_ call: ConsumerAttempt) throws {
        let sqs = SQSCall(call: call)
        switch call.request.header(.adapterOperation) ?? "" {
        case "SendMessage": try sqs.send(isBatch: false)
        case "SendMessageBatch": try sqs.send(isBatch: true)
        case "ReceiveMessage": try sqs.receive()
        case "DeleteMessage": try sqs.delete(isBatch: false)
        case "DeleteMessageBatch": try sqs.delete(isBatch: true)
        case "ChangeMessageVisibility": try sqs.changeVisibility(isBatch: false)
        case "ChangeMessageVisibilityBatch": try sqs.changeVisibility(isBatch: true)
        case "CreateQueue": try sqs.createQueue()
        case "DeleteQueue": try sqs.deleteQueue()
        case "PurgeQueue": try sqs.purgeQueue()
        case "GetQueueUrl": try sqs.getQueueURL()
        case "ListQueues": try sqs.listQueues()
        case "ListDeadLetterSourceQueues": try sqs.listDeadLetterSources()
        case "GetQueueAttributes": try sqs.getAttributes()
        case "SetQueueAttributes": try sqs.setAttributes()
        case "TagQueue": try sqs.tagQueue()
        case "UntagQueue": try sqs.untagQueue()
        case "ListQueueTags": try sqs.listTags()
        case let name where Self.unsupported.contains(name): throw SQSError.unsupported(name)
        case let name: throw SQSError(.invalidAction, "\(name.excerpt) is not an SQS action.")
        }
    }

    private static let unsupported = [
        "AddPermission", "RemovePermission", "StartMessageMoveTask", "CancelMessageMoveTask", "ListMessageMoveTasks",
    ]

    package func translate(_ response: inout Response) {
        if let problem = Problem(response) { response = SQSError(problem: problem).response }
        let number = requestCount.wrappingAdd(1, ordering: .relaxed).newValue
        response.headers[.requestID] = String(uuid: requestPrefix, number)
    }
}

extension HTTPField.Name {
    static let amzDate = name("X-Amz-Date")
    static let amzTarget = name("X-Amz-Target")
    static let invocationID = name("amz-sdk-invocation-id")
    static let queryError = name("x-amzn-query-error")
    static let requestID = name("x-amzn-RequestId")
}
