import Dispatch
import Synchronization
import TandemBroker
import TandemMessageQueries

/// Delivers new messages to subscribers. It reads each followed mailbox once for all of its subscribers.
///
/// Gateways announce each message that they store. An announcement may be lost, and other NATS clients send none, so
/// each feed also checks its mailbox periodically.
final class MailboxFeeds: Sendable {
    private final class Subscriber: Sendable {
        let filter: MessageFilter
        let receive: @Sendable (FeedEvent) -> Void
        /// The subscriber has been notified of everything up to this id.
        let notified = Atomic<UInt64>(0)

        init(filter: MessageFilter, receive: @escaping @Sendable (FeedEvent) -> Void) {
            self.filter = filter
            self.receive = receive
        }
    }

    private struct Feed {
        let recipient: String
        let mailbox: Mailbox
        var subscribers: [ObjectIdentifier: Subscriber] = [:]
        /// The subscribers have been notified of everything up to this id. Nil until the end of the stream is known.
        var position: UInt64?
        /// The greatest id that is known to be stored.
        var end: UInt64 = 0
        var isReading = false
    }

    static let checkInterval = DispatchTimeInterval.seconds(10)

    private let client: NATSClient
    private let streams: [StreamReader]
    private let scanner: MailboxScanner
    /// Serializes all changes and events, which keeps them in order.
    private let queue = DispatchQueue(label: "tandem.feeds")
    /// Keyed by the subject of their announcements.
    private let feeds = Mutex([String: Feed]())
    private let isLeaving = Atomic(false)

    init(client: NATSClient, streams: [StreamReader], scanner: MailboxScanner) {
        self.client = client
        self.streams = streams
        self.scanner = scanner
    }

    func subscribe(
        to filter: MessageFilter,
        of recipient: String,
        _ receive: @escaping @Sendable (FeedEvent) -> Void
    ) -> MessageSubscription {
        let subscriber = Subscriber(filter: filter, receive: receive)
        let mailbox = Mailbox(of: recipient, partitions: streams.count)
        queue.async { [self] in add(subscriber, to: Feed(recipient: recipient, mailbox: mailbox)) }
        return MessageSubscription {
            subscriber.notified.load(ordering: .acquiring)
        } end: { [self] in
            queue.async { [self] in feeds.withLock { $0[mailbox.announcements]?.subscribers[.init(subscriber)] = nil } }
        }
    }

    @Sendable private func receive(announcement: NATSMessage) {
        let key = announcement.subject
        guard let sequence = UInt64(String(decoding: announcement.data, as: UTF8.self)), sequence < 1 << 54 else {
            return
        }
        queue.async { [self] in advance(key, toSequence: sequence) }
    }

    /// After a reconnection, catches up on missed announcements. Without a connection, disconnects subscribers.
    func checkAll() { queue.async { [self] in for key in feeds.withLock({ Array($0.keys) }) { check(key) } } }

    /// Tells all subscribers, present and future, to resume on another gateway.
    func leave() {
        isLeaving.store(true, ordering: .releasing)
        queue.async { [self] in for key in feeds.withLock({ Array($0.keys) }) { tell(key, .cutOff) } }
    }

    private func add(_ subscriber: Subscriber, to new: Feed) {
        guard !isLeaving.load(ordering: .acquiring) else { return subscriber.receive(.cutOff) }
        let key = new.mailbox.announcements
        let (isNew, position) = feeds.withLock { feeds in
            defer { feeds[key, default: new].subscribers[ObjectIdentifier(subscriber)] = subscriber }
            return (feeds[key] == nil, feeds[key]?.position)
        }
        if let position { return subscriber.receive(.stored(through: position)) }
        check(key)
        if isNew { scheduleCheck(key) }
    }

    /// Schedules a feed's periodic check. An unused feed is kept until then, because long polls usually repeat.
    private func scheduleCheck(_ key: String) {
        queue.asyncAfter(deadline: .now() + Self.checkInterval) { [self] in
            guard feeds.withLock({ $0[key]?.subscribers.isEmpty == false }) else {
                feeds.withLock { $0[key] = nil }
                return client.unsubscribe(from: key)
            }
            check(key)
            scheduleCheck(key)
        }
    }

    private func check(_ key: String) {
        guard let partition = feeds.withLock({ $0[key]?.mailbox.partition }) else { return }
        // Subscribe before reading the stream's end, so that no later message is missed.
        client.subscribe(to: key, receive: receive(announcement:))
        streams[partition.number].info { [self] result in
            queue.async { [self] in
                guard let last = (try? result.get())?.state.lastSeq else { return tell(key, .cutOff) }
                let end = partition.id(of: last)
                let isFirst = feeds.withLock { feeds in
                    guard feeds[key]?.position == nil else { return false }
                    feeds[key]?.position = end
                    return true
                }
                if isFirst { tell(key, .stored(through: end)) }
                advance(key, toSequence: last)
            }
        }
    }

    private func advance(_ key: String, toSequence sequence: UInt64) {
        let next = feeds.withLock { feeds -> (Mailbox, MessageQuery)? in
            guard let index = feeds.index(forKey: key) else { return nil }
            let end = max(feeds.values[index].end, feeds.values[index].mailbox.partition.id(of: sequence))
            feeds.values[index].end = end
            let feed = feeds.values[index]
            guard let position = feed.position, position < end, !feed.isReading else { return nil }
            feeds.values[index].isReading = true
            let filter = MessageFilter(recipient: feed.recipient)
            return (feed.mailbox, MessageQuery(filter, after: position, through: end, limit: 100, bytesMax: 256 << 10))
        }
        guard let (mailbox, query) = next else { return }
        scanner.scan(query, of: mailbox, from: streams[mailbox.partition.number]) { [self] result in
            queue.async { [self] in deliver(result, of: query, in: mailbox) }
        }
    }

    private func deliver(_ result: Result<QueryResult, ReadFailure>, of query: MessageQuery, in mailbox: Mailbox) {
        let key = mailbox.announcements
        // Discard the result if the feed was removed or restarted during the read.
        guard feeds.withLock({ $0[key]?.isReading == true && $0[key]?.position == query.after }) else { return }
        // After a gap or a failure, each subscriber does its own read, which reports the condition.
        let page = (try? result.get()).flatMap { $0.forgottenThrough == nil ? $0 : nil }
        let through = page?.scannedThrough ?? query.through
        feeds.withLock { feeds in
            feeds[key]?.position = through
            feeds[key]?.isReading = false
        }
        if let page {
            tell(key, .messages(NewMessages(page.messages, through: through)))
        } else {
            tell(key, .stored(through: through))
        }
        advance(key, toSequence: 0)
    }

    private func tell(_ key: String, _ event: FeedEvent) {
        for subscriber in feeds.withLock({ $0[key].map { Array($0.subscribers.values) } }) ?? [] {
            guard case .messages(let batch) = event else {
                subscriber.receive(event)
                continue
            }
            let wanted = batch.messages.filter(subscriber.filter.matches)
            if wanted.isEmpty {
                subscriber.receive(.passed(through: batch.through))
            } else {
                let isAll = wanted.count == batch.messages.count
                subscriber.receive(isAll ? event : .messages(NewMessages(wanted, through: batch.through)))
            }
            subscriber.notified.store(batch.through, ordering: .releasing)
        }
    }
}
