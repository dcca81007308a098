import HTTPTypes
import Logging
import Synchronization
package import TandemBroker
import TandemCoding
package import TandemHTTPServer
package import TandemQueueAPI
package import TandemSecurity
package import TandemSharedAPI

/// The JSON protocol of Amazon SQS, on top of consumers.
package final class SQSAdapter: ConsumerAdapter {
    private let credentials: Credentials
    private let requestPrefix = UInt64.random(in: 0...UInt64.max)
    private let requestCount = Atomic<UInt64>(0)
    let storesAttributes: Bool
    let removeHandled: Duration
    let logger = Logger(label: "tandem")
    let attempts = ReceiveAttempts()

    /// A longer trace header is ignored, so that it can't make a send fail.
    private static let traceBytesMax: Int = 1024

    /// - Parameters:
    ///   - storesAttributes: whether to accept the queue attributes that have no effect in Tandem.
    ///   - removeHandled: the setting of new queues.
    package init(credentials: Credentials, storesAttributes: Bool = false, removeHandled: Duration = .zero) {
        self.credentials = credentials
        self.storesAttributes = storesAttributes
        self.removeHandled = removeHandled
    }

    package func start(on node: BackgroundAccess) {
        Task { [logger] in
            var sweep = RetentionSweep(node: node, logger: logger)
            await sweep.run()
        }
    }

    package func recognizes(_ head: Request) -> Bool {
        if head.isForwarded { return head.method == .post && head.header(.adapterOperation) != nil }
        let isSigned = head.header(.authorization)?.hasPrefix(SignatureV4.algorithm) == true
        return (head.method == .post && (isSigned || head.header(.amzTarget) != nil)) || head.usesQueryProtocol
    }

    package func mayLast(_ target: String) -> Bool { target.hasPrefix("/?wait=") || Queue.isEndpoint(path: target) }

    package func normalize(_ request: Request, now: Timestamp?) throws(SQSError) -> Request {
        guard request.method == .post, let target = request.header(.amzTarget) else { throw request.protocolError }
        let operation = target.hasPrefix("AmazonSQS.") ? String(target.dropFirst("AmazonSQS.".count)) : target
        let host = request.targetAuthority ?? request.header(.hostField) ?? "localhost"
        var headers: HTTPFields = [
            .hostField: host, .adapterOperation: operation,
            .adapterOrigin: (request.usesHTTPS ? "https://" : "http://") + host,
        ]
        headers[.authorization] = try authorization(of: request, now: now)
        headers[.adapterTrace] = request.header(.amzTrace).flatMap { $0.utf8.count <= Self.traceBytesMax ? $0 : nil }
        // Derive the idempotency key from the invocation id, which an SDK keeps when it retries a call.
        let invocation = request.header(.invocationID) ?? request.header(.phpInvocationID)
        if operation.hasPrefix("SendMessage"), let invocation {
            headers[.idempotencyKey] =
                "sqs:" + Crypto.hex(Crypto.sha256(Array(invocation.utf8) + request.body).prefix(16))
        }
        // Assume the longest wait, because only the primary knows the queue's actual setting.
        let wait = operation == "ReceiveMessage" ? "\(Queue.Setting.wait.range.upperBound)s" : nil
        let uri = wait.map { "/?wait=\($0)" } ?? "/"
        let query = wait.map { [(name: "wait", value: $0)] } ?? []
        return request.replacing(target: uri, path: "/", query: query, headers: headers, body: request.body)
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
        let operation = request.header(.adapterOperation)
        guard operation == "SendMessageBatch" else { return operation == "SendMessage" ? 1 : 0 }
        // Count an invalid body as one message. The handler reports the error.
        return (try? Batch(request, fields: SQSCall.sendFields, isBatch: true).entries.count) ?? 1
    }

    /// The audited actions, each with the field that names its target.
    private static let audited: [String: String] = [
        "CreateQueue": "QueueName", "DeleteQueue": "QueueUrl", "PurgeQueue": "QueueUrl",
        "SetQueueAttributes": "QueueUrl", "TagQueue": "QueueUrl", "UntagQueue": "QueueUrl",
        "StartMessageMoveTask": "SourceArn", "CancelMessageMoveTask": "TaskHandle",
    ]

    private static let settling: Set<String> = [
        "DeleteMessage", "DeleteMessageBatch", "ChangeMessageVisibility", "ChangeMessageVisibilityBatch",
    ]

    package func kind(of request: Request) -> Route.Kind {
        let operation = request.header(.adapterOperation) ?? ""
        if Self.settling.contains(operation) { return .settlement }
        return Self.audited[operation] == nil ? .routine : .standard
    }

    package func action(of request: Request) -> AuditedAction {
        guard let operation = request.header(.adapterOperation) else { return AuditedAction("SQS", target: "") }
        let field = Self.audited[operation] ?? "QueueUrl"
        // An invalid body has no target. The handler reports the error.
        var fields: JSONFields?
        if case .object(let members)? = try? JSONScanner.document(request.body, membersMax: 16) {
            fields = try? JSONFields(request, members.map(\.name).filter { $0.isIdentifier() })
        }
        let queue =
            switch field {
            case "QueueUrl": try? fields?.queueName().text
            case "SourceArn": try? fields?.queueName(inARN: field).text
            case "TaskHandle": try? fields?.taskHandle().source.text
            default: try? fields?.required(field)
            }
        return AuditedAction("SQS \(operation.excerpt)", target: queue ?? "")
    }

    package func handle(_ call: ConsumerAttempt) throws {
        let sqs = SQSCall(call: call, adapter: self)
        switch call.request.header(.adapterOperation) ?? "" {
        case "SendMessage": try sqs.send(isBatch: false)
        case "SendMessageBatch": try sqs.send(isBatch: true)
        case "ReceiveMessage": try sqs.receive()
        case "DeleteMessage": try sqs.delete(isBatch: false)
        case "DeleteMessageBatch": try sqs.delete(isBatch: true)
        case "ChangeMessageVisibility": try sqs.changeVisibility(isBatch: false)
        case "ChangeMessageVisibilityBatch": try sqs.changeVisibility(isBatch: true)
        case let action: call.respondAsync { try await Self.manage(action, sqs) }
        }
    }

    /// Performs an action on queues or move tasks.
    private static func manage(_ action: String, _ sqs: SQSCall) async throws -> Response {
        switch action {
        case "CreateQueue": try await sqs.createQueue()
        case "DeleteQueue": try await sqs.deleteQueue()
        case "PurgeQueue": try await sqs.purgeQueue()
        case "GetQueueUrl": try await sqs.getQueueURL()
        case "ListQueues": try await sqs.listQueues()
        case "ListDeadLetterSourceQueues": try await sqs.listDeadLetterSources()
        case "GetQueueAttributes": try await sqs.getAttributes()
        case "SetQueueAttributes": try await sqs.setAttributes()
        case "TagQueue": try await sqs.tagQueue()
        case "UntagQueue": try await sqs.untagQueue()
        case "ListQueueTags": try await sqs.listTags()
        case "StartMessageMoveTask": try await sqs.startMoveTask()
        case "CancelMessageMoveTask": try await sqs.cancelMoveTask()
        case "ListMessageMoveTasks": try await sqs.listMoveTasks()
        case "AddPermission", "RemovePermission": throw SQSError.unsupported(action)
        default: throw SQSError(.invalidAction, "\(action.excerpt) is not an SQS action.")
        }
    }

    package func translate(_ response: inout Response) {
        if let problem = Problem(response) { response = SQSError(problem: problem).response }
        let number = requestCount.wrappingAdd(1, ordering: .relaxed).newValue
        response.headers[.requestID] = String(uuid: requestPrefix, number)
    }
}

extension HTTPField.Name {
    static let amzDate = name("X-Amz-Date")
    static let amzTrace = name("X-Amzn-Trace-Id")
    static let invocationID = name("amz-sdk-invocation-id")
    /// The PHP SDK's spelling of `invocationID`.
    static let phpInvocationID = name("aws-sdk-invocation-id")
    static let queryError = name("x-amzn-query-error")
    static let requestID = name("x-amzn-RequestId")
}
