import Dispatch
import Synchronization
import TandemThreads

/// Pulls messages from NATS consumers.
///
/// A pulled message has the subject under which it was published, so only its subscription tells which pull it belongs
/// to. Each pull in flight therefore has an inbox of its own. Inboxes are reused, because every server of the cluster
/// must learn of a new subscription.
///
/// Messages wait until their delivery is replicated, so the status that ends a pull can overtake them.
final class Puller: Sendable {
    struct Item: Sendable {
        let subject: String
        let ackSubject: String
        let data: [UInt8]
    }

    enum End: Sendable {
        /// The batch is complete, no more messages are available, or the time is up.
        case normal
        /// The next message exceeds the size limit.
        case tooLarge
        /// The consumer was removed, has no leader, or has too many pulls.
        case interrupted
    }

    /// Takes a message that arrives after its pull has timed out. It must not block.
    typealias LateHandler = @Sendable (Item) -> Void

    private struct Pull {
        let request: UInt64
        let requested: Int
        /// The part of the request that NATS has said it will not deliver.
        var unfilled = 0
        var items: [Item] = []

        var isComplete: Bool { items.count + unfilled >= requested }
    }

    private final class Inbox: Sendable {
        let prefix: String
        let pull = Mutex<Pull?>(nil)
        let onLate = Mutex<LateHandler?>(nil)

        init(prefix: String) { self.prefix = prefix }
    }

    /// The size limit of a batch.
    static let bytesMax: Int = 1 << 20
    private static let idleInboxesMax: Int = 256
    /// How long after a pull's expiry its last reply may arrive.
    private static let grace: Duration = .seconds(1)
    private static let lateInboxesMax: Int = 1024
    private static let lateInboxSeconds: Int = 30

    private let client: NATSClient
    private let inboxes = Mutex<(idle: [Inbox], count: UInt64)>(([], 0))
    private let lateInboxes = Atomic(0)

    init(client: NATSClient) { self.client = client }

    /// Returns as soon as some messages are available. It can't be cancelled, because a message that is on its way
    /// would be lost until its lease expires.
    ///
    /// - Parameter expiry: never zero. At `max_ack_pending`, NATS keeps even a pull with `no_wait` until it expires.
    func pull(_ count: Int, from queue: Queue, expiry: Duration, onLate: @escaping LateHandler) async -> ([Item], End) {
        let batch = count > 1 ? #","no_wait":true,"max_bytes":\#(Self.bytesMax)"# : ""
        let body: [UInt8] = Array(#"{"batch":\#(count),"expires":\#(expiry.wholeNanoseconds)\#(batch)}"#.utf8)
        let inbox = takeInbox()
        client.subscribe(to: inbox.prefix + "*") { [self] in receive($0, in: inbox) }
        let result = await withCheckedContinuation { continuation in
            let subject = "$JS.API.CONSUMER.MSG.NEXT.\(queue.address)"
            client.request(subject, body, until: .now + expiry + Self.grace) { request in
                inbox.pull.withLock { $0 = Pull(request: request, requested: count) }
                return inbox.prefix
            } completion: {
                continuation.resume(returning: $0.map(Self.end))
            }
        }
        let items = inbox.pull.withLock { $0.take()?.items ?? [] }
        if case .failure(.noReply) = result {
            closeLater(inbox, onLate: onLate)
            return (items, .interrupted)
        }
        // If NATS may still deliver to the pull, close the inbox. NATS then drops the pull.
        let end = (try? result.get()) ?? .interrupted
        if end == .interrupted || !keep(inbox) { client.unsubscribe(from: inbox.prefix + "*") }
        return (items, end)
    }

    /// Messages may be on their way. Without a subscription, they would reach no worker until their leases expire.
    private func closeLater(_ inbox: Inbox, onLate: @escaping LateHandler) {
        inbox.onLate.withLock { $0 = onLate }
        let hasRoom = lateInboxes.add(1, ordering: .relaxed).newValue <= Self.lateInboxesMax
        DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(hasRoom ? Self.lateInboxSeconds : 0)) { [self] in
            client.unsubscribe(from: inbox.prefix + "*")
            lateInboxes.subtract(1, ordering: .relaxed)
        }
    }

    private func receive(_ message: NATSMessage, in inbox: Inbox) {
        guard let ackSubject = message.reply else { return receive(status: message, in: inbox) }
        let item = Item(subject: message.subject, ackSubject: ackSubject, data: message.data)
        let progress = inbox.pull.withLock { pull in
            pull?.items.append(item)
            return pull.map { (request: $0.request, isComplete: $0.isComplete) }
        }
        guard let progress else {
            guard let onLate = inbox.onLate.withLock({ $0 }) else { return giveBack(item) }
            return onLate(item)
        }
        if progress.isComplete { client.complete(progress.request, .success(message)) }
    }

    private func receive(status: NATSMessage, in inbox: Inbox) {
        guard let unfilled = status.header("Nats-Pending-Messages").flatMap({ Int($0) }) else {
            return client.receive(reply: status)
        }
        let request = status.requestNumber
        let isComplete = inbox.pull.withLock { pull in
            guard pull?.request == request else { return false }
            pull?.unfilled = unfilled
            return pull?.isComplete == true
        }
        if isComplete { client.receive(reply: status) }
    }

    /// Lets NATS deliver a message again now. If that is lost, its lease expires.
    func giveBack(_ item: Item) { client.publish(QueueBroker.Signal.redeliver(after: .zero).body, to: item.ackSubject) }

    /// - Parameter last: a pull's last message, or its status.
    private static func end(after last: NATSMessage) -> End {
        guard last.reply == nil, let status = last.header("Status"), status != "404", status != "408" else {
            return .normal
        }
        switch last.header("Description") {
        case "Message Size Exceeds MaxBytes": return .tooLarge
        case "Batch Completed": return .normal
        default: return .interrupted
        }
    }

    private func takeInbox() -> Inbox {
        inboxes.withLock { inboxes in
            if let inbox = inboxes.idle.popLast() { return inbox }
            inboxes.count += 1
            return Inbox(prefix: "\(client.inbox)pull.\(inboxes.count).")
        }
    }

    private func keep(_ inbox: Inbox) -> Bool {
        inboxes.withLock { inboxes in
            guard inboxes.idle.count < Self.idleInboxesMax else { return false }
            inboxes.idle.append(inbox)
            return true
        }
    }
}
