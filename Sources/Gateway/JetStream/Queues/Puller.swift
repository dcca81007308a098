import HTTPTransport
import Synchronization
import Threads

/// Pulls messages from NATS consumers.
///
/// A pulled message has the subject under which it was published, so only its subscription tells which pull it belongs
/// to. Each pull in flight therefore has an inbox of its own. Inboxes are reused, because every server of the cluster
/// must learn of a new subscription.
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

    private final class Inbox: Sendable {
        let prefix: String
        let pull = Mutex<(request: UInt64, count: Int, items: [Item])>((0, 0, []))

        init(prefix: String) { self.prefix = prefix }
    }

    /// The size limit of a batch.
    static let bytesMax: Int = 1 << 20
    private static let idleInboxesMax: Int = 256
    /// How long after a pull's expiry its last reply may arrive.
    private static let grace: Duration = .seconds(1)

    private let client: NATSClient
    private let inboxes = Mutex<(idle: [Inbox], count: UInt64)>(([], 0))

    init(client: NATSClient) { self.client = client }

    /// Returns as soon as some messages are available.
    ///
    /// - Parameter expiry: never zero. At `max_ack_pending`, NATS keeps even a pull with `no_wait` until it expires.
    func pull(_ count: Int, from queue: Queue, expiry: Duration, hangUp: CancellationToken?) async -> ([Item], End) {
        let batch = count > 1 ? #","no_wait":true,"max_bytes":\#(Self.bytesMax)"# : ""
        let body: [UInt8] = Array(#"{"batch":\#(count),"expires":\#(expiry.wholeNanoseconds)\#(batch)}"#.utf8)
        let inbox = takeInbox()
        client.subscribe(to: inbox.prefix + "*") { [self] in receive($0, in: inbox) }
        let result = await withCheckedContinuation { continuation in
            let subject = "$JS.API.CONSUMER.MSG.NEXT.\(queue.address)"
            client.request(subject, body, until: .now + expiry + Self.grace) { request in
                inbox.pull.withLock { $0 = (request, count, []) }
                hangUp?.onCancel { self.client.complete(request, .failure(.noReply)) }
                return inbox.prefix
            } completion: {
                continuation.resume(returning: $0.map(Self.end))
            }
        }
        let items = inbox.pull.withLock { exchange(&$0.items, with: []) }
        // If NATS has not ended the pull, close the inbox. NATS then drops the pull instead of delivering to it.
        let end = try? result.get()
        if end == nil || !keep(inbox) { client.unsubscribe(from: inbox.prefix + "*") }
        return (items, end ?? .interrupted)
    }

    private func receive(_ message: NATSMessage, in inbox: Inbox) {
        guard let ackSubject = message.reply else { return client.receive(reply: message) }
        let item = Item(subject: message.subject, ackSubject: ackSubject, data: message.data)
        let completed = inbox.pull.withLock { pull in
            pull.items.append(item)
            return pull.items.count == pull.count ? pull.request : nil
        }
        if let completed { client.complete(completed, .success(message)) }
    }

    /// - Parameter last: a pull's last message, or its status.
    private static func end(after last: NATSMessage) -> End {
        guard last.reply == nil, let status = last.header("Status"), status != "404", status != "408" else {
            return .normal
        }
        return last.header("Description") == "Message Size Exceeds MaxBytes" ? .tooLarge : .interrupted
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
