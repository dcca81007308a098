import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemQueueAPI
import TandemSecurity
import TandemSharedAPI

/// One SQS request on the primary. Its extensions implement the actions.
struct SQSCall: Sendable {
    let call: ConsumerAttempt
    let adapter: SQSAdapter

    var storesAttributes: Bool { adapter.storesAttributes }
    var attempts: ReceiveAttempts { adapter.attempts }

    func fields(_ names: String...) throws -> JSONFields { try JSONFields(call.request, names) }

    func url(of name: ExactText) -> String {
        "\(call.request.header(.adapterOrigin) ?? "")/\(Queue.account)/\(name.text)"
    }

    /// A caller sees the queues that it may receive from or send to.
    func visibleQueue(_ name: ExactText, _ settings: ConsumerSettings?) -> Queue? {
        let caller = call.caller
        let mayReceive = caller.has(.receive(name)) || caller.has(.work(name))
        return mayReceive || caller.maySend(from: Queue.sender, to: name) ? Queue(name, settings) : nil
    }

    /// Requires a scope for receiving messages, deleting them and changing their visibility.
    func requireWork(on name: ExactText) throws(Problem) {
        let caller = call.caller
        guard caller.has(.work(name)) || caller.has(.receive(name)) else {
            throw caller.lack(of: .receive(name), least: .work(name))
        }
    }

    func queue(_ name: ExactText, _ settings: ConsumerSettings?) throws(SQSError) -> Queue {
        guard let queue = visibleQueue(name, settings) else { throw .noSuchQueue }
        return queue
    }

    /// Builds the request for an operation. The caller needs the scope to receive from the queue.
    func request(_ operation: ConsumerOperation, on name: ExactText) throws -> ConsumerRequest {
        if operation.isWork { try requireWork(on: name) } else { try call.caller.require(.receive(name)) }
        return .consumer(name, operation, visible: Self.isQueue(named: name))
    }

    func request<Value>(_ operation: TypedOperation<Value>, on name: ExactText) throws -> TypedRequest<Value> {
        try call.caller.require(.receive(name))
        return operation.on(name, visible: Self.isQueue(named: name))
    }

    private static func isQueue(named name: ExactText) -> @Sendable (ConsumerSettings) -> Bool {
        { $0.recipient == name }
    }
}

extension JSONFields {
    init(_ request: Request, _ names: [String]) throws {
        try self.init(body: request.body, names: names, example: "{}")
    }

    /// Takes the queue's name from the last part of its URL, so that a URL from one node is valid on all.
    func queueName() throws -> ExactText {
        let url = try required("QueueUrl").utf8
        let slash = UInt8(ascii: "/")
        let name = String(
            decoding: url.reversed().drop { $0 == slash }.prefix { $0 != slash }.reversed(),
            as: UTF8.self
        )
        guard name.isQueueName else { throw SQSError.noSuchQueue }
        return ExactText(name)
    }

    func required(_ name: String) throws -> String {
        guard let text = try string(name), !text.isEmpty else { throw SQSError.missing(name) }
        return text
    }

    func strings(_ name: String) throws -> [String] { try list(name, count: 0...100, of: "strings") { $0.text } ?? [] }

    /// A group id, a deduplication id or a receive attempt id.
    func token(_ name: String) throws -> String? {
        guard let text = try string(name) else { return nil }
        guard (1...128).contains(text.utf8.count), text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
            throw SQSError(.invalidParameterValue, "\(name) must be 1 to 128 ASCII letters, digits and punctuation.")
        }
        return text
    }
}
