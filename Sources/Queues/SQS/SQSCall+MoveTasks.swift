import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPServer
import TandemQueueAPI
import TandemSecurity
import TandemSharedAPI

/// The actions on the tasks that redrive a dead-letter queue.
extension SQSCall {
    func startMoveTask() async throws -> Response {
        let fields = try fields("SourceArn", "DestinationArn", "MaxNumberOfMessagesPerSecond")
        let name = try fields.queueName(inARN: "SourceArn")
        let hasDestination = try fields.string("DestinationArn")?.isEmpty == false
        let destination = hasDestination ? try fields.queueName(inARN: "DestinationArn") : nil
        let rate = try fields.number("MaxNumberOfMessagesPerSecond", in: 1...500)
        // The messages may return to any queue that the caller can use.
        try requireOwnership(of: name)
        if let destination { try call.caller.requireRedirect(to: destination) }
        let snapshot = try await call.snapshot()
        let source = try consumer(name, in: snapshot)
        guard snapshot.monitored().contains(where: { snapshot[$0]?.settings.deadTo == name }) else {
            throw SQSError(.invalidParameterValue, "The source must be the dead-letter queue of a RedrivePolicy.")
        }
        if let destination {
            _ = try consumer(destination, in: snapshot)
            guard destination != name, destination.text.isFIFOName == name.text.isFIFOName else {
                throw SQSError(.invalidParameterValue, "The destination must be another queue of the same type.")
            }
        }
        guard snapshot.moveTasks(of: name).first?.status != .running else {
            throw SQSError(.invalidParameterValue, "SourceArn already has a running task. Wait, or cancel it.")
        }
        // The source may have a RedrivePolicy too. The messages that wait for that move still belong to it.
        if source.settings.deadTo != nil, source.counts.dead > 0 { try await redriveDeadLetters(of: name) }
        let count = try await countMessages(of: source, in: snapshot).visible
        let definition = MoveTask.Definition(destination: destination, rate: rate, expected: count)
        let task = try await call.writer.startMove(definition, of: source, in: snapshot)
        return .sqs { $0.add("TaskHandle", task.handle(in: name)) }
    }

    func cancelMoveTask() async throws -> Response {
        let (source, id) = try fields("TaskHandle").taskHandle()
        let (task, _) = try await call.commit(request(TypedOperation.cancelMove(id), on: source)) { _ in
            throw SQSError(.resourceNotFoundException, "No task with this handle is running.")
        }
        return .sqs { $0.add("ApproximateNumberOfMessagesMoved", task.moved) }
    }

    func listMoveTasks() async throws -> Response {
        let fields = try fields("SourceArn", "MaxResults")
        let name = try fields.queueName(inARN: "SourceArn")
        let limit = try fields.number("MaxResults", in: 1...ConsumerLimits.rememberedMoveTasks) ?? 1
        try call.caller.require(.receive(name))
        let snapshot = try await call.snapshot()
        _ = try consumer(name, in: snapshot)
        let tasks = Array(snapshot.moveTasks(of: name).prefix(limit))
        return .sqs { $0.add("Results", objects: tasks) { $1.write(of: name, to: &$0) } }
    }

    private func consumer(_ name: ExactText, in snapshot: ConsumerSnapshot) throws(SQSError) -> Consumer {
        guard let consumer = snapshot[name], visibleQueue(name, consumer.settings) != nil else {
            throw SQSError(.resourceNotFoundException, "The queue \(name.text.excerpt) does not exist.")
        }
        return consumer
    }
}

extension JSONFields {
    func taskHandle() throws -> (source: ExactText, id: HybridTimestamp) {
        let parts: [Substring] = try required("TaskHandle").split(separator: ":")
        guard parts.count == 2, String(parts[0]).isQueueName, let id = UInt64(parts[1], radix: 16) else {
            throw SQSError(.invalidParameterValue, "TaskHandle is not from StartMessageMoveTask.")
        }
        return (ExactText(String(parts[0])), HybridTimestamp(rawValue: id))
    }

    func queueName(inARN field: String) throws -> ExactText {
        guard let name = Queue.name(inARN: try required(field)) else {
            throw SQSError(.invalidParameterValue, "\(field) must look like \(Queue.arnPrefix)QUEUE.")
        }
        return name
    }
}

extension MoveTask {
    fileprivate func handle(in source: ExactText) -> String { "\(source.text):\(String(id.rawValue, radix: 16))" }

    fileprivate func write(of source: ExactText, to json: inout [UInt8]) {
        let (name, reason): (String, String?) =
            switch status {
            case .running: ("RUNNING", nil)
            case .completed: ("COMPLETED", nil)
            case .cancelled: ("CANCELLED", nil)
            case .originUnknown: ("FAILED", "CouldNotDetermineMessageSource")
            case .destinationMissing: ("FAILED", SQSError.Code.queueDoesNotExist.queryName)
            case .destinationFull: ("FAILED", SQSError.Code.overLimit.queryName)
            }
        json.add("TaskHandle", status == .running ? handle(in: source) : nil)
        json.add("Status", name)
        json.add("FailureReason", reason)
        json.add("SourceArn", Queue.arnPrefix + source.text)
        json.add("DestinationArn", definition.destination.map { Queue.arnPrefix + $0.text })
        if let rate = definition.rate { json.add("MaxNumberOfMessagesPerSecond", rate) }
        json.add("ApproximateNumberOfMessagesMoved", moved)
        json.add("ApproximateNumberOfMessagesToMove", definition.expected)
        json.add("StartedTimestamp", id.timestamp.millisecondsSinceEpoch)
    }
}
