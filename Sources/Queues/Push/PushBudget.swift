import TandemBroker
import TandemConsumers

/// Shares a node's webhook requests, and the memory of their bodies, between consumers.
///
/// Every consumer can always send one small request, so receivers that hang never stop another consumer. Further
/// requests get equal shares. If large bodies use up the memory, consumers take turns.
struct PushBudget {
    private struct Usage {
        var requests: Int = 0
        var bytes: Int = 0
    }

    /// The limit on requests in flight. Each consumer's first request is allowed even beyond it.
    static let requestsMax: Int = 256
    /// The memory of a request without its body.
    static let overheadBytes: Int = 4096

    private let bytesMax: Int
    private var total: Usage = Usage()
    private var byConsumer: [ExactText: Usage] = [:]
    /// The consumers that have no request in flight and lack memory for one, in the order of their turns.
    private(set) var waiting: [ExactText] = []

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    var isUnused: Bool { total.requests == 0 }

    /// The size limit of a small request. One such request from every possible consumer would use half of the memory.
    private var smallBytesMax: Int { max(Self.overheadBytes, bytesMax / 2 / ConsumerLimits.pushingMax) }

    /// How many more requests of this size a consumer may start.
    func allowance(for name: ExactText, size: Int) -> Int {
        let own = byConsumer[name] ?? Usage()
        let isFirst = own.requests == 0
        // Keep one share free for the next consumer, because a request in flight can't be preempted.
        let shares = byConsumer.count + (isFirst ? 2 : 1)
        let requests = min(Self.requestsMax / shares - own.requests, Self.requestsMax - total.requests)
        let bytes = min(bytesMax / shares - own.bytes, bytesMax - total.bytes)
        let shared = waiting.isEmpty ? max(0, min(requests, bytes / size)) : 0
        let hasTurn = (waiting.isEmpty || waiting.first == name) && total.bytes < bytesMax
        return isFirst && (size <= smallBytesMax || hasTurn) ? max(1, shared) : shared
    }

    /// Queues a consumer that has no allowance, unless it still has a request in flight.
    mutating func enqueue(_ name: ExactText) {
        if byConsumer[name] == nil, !waiting.contains(name) { waiting.append(name) }
    }

    mutating func dequeue(_ name: ExactText) { waiting.removeAll { $0 == name } }

    mutating func start(for name: ExactText, size: Int) { add(1, ofSize: size, for: name) }

    mutating func finish(for name: ExactText, size: Int) { add(-1, ofSize: size, for: name) }

    private mutating func add(_ count: Int, ofSize size: Int, for name: ExactText) {
        var own = byConsumer[name] ?? Usage()
        own.requests += count
        own.bytes += count * size
        byConsumer[name] = own.requests > 0 ? own : nil
        total.requests += count
        total.bytes += count * size
    }
}
