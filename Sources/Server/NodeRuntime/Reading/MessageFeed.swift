import Glibc
import Synchronization
import TandemBroker
import TandemMessageQueries
import TandemRaft
import TandemThreads

/// Notifies subscribers of new messages. It has its own thread, to stay off the write path.
final class MessageFeed: Sendable {
    private enum Input: Sendable {
        case subscribe(Subscriber)
        case unsubscribe(UInt64)
        /// The applied messages, or nil if they were not collected.
        case applied([Message]?, through: UInt64)
        case filterChanged
        case leave
        case cutOff
        case stop
    }

    struct Subscriber: Sendable {
        let id: UInt64
        let filter: MessageFilter
        /// The applied index at subscription time. The subscriber reads earlier messages from the log.
        let from: UInt64
        let since: Instant
        let receive: @Sendable (FeedEvent) -> Void
    }

    private let inbox = Inbox<Input>()
    private let lastID = Atomic<UInt64>(0)
    private let applied = Atomic<UInt64>(0)
    /// Every subscriber has been notified of everything up to here.
    private let notified = Atomic<UInt64>(0)
    private let subscribers = Atomic(0)
    private let queuedBytes = Atomic(0)
    private let isCutOff: @Sendable () -> Bool
    private let time: @Sendable () -> Timestamp
    private let thread = WorkerThread(name: "feed")

    /// The limit on queued message bytes. Beyond it, subscribers read from the log instead.
    private static let queuedBytesMax = 16 << 20
    /// How often subscribers are sent their position, so that they can resume from it on another node.
    private static let placeInterval = Duration.seconds(15)
    /// How long a node without a primary keeps its subscribers. Other nodes may be able to serve them.
    private static let leaderlessTimeout = Duration.seconds(3)
    /// Consecutive writes are delivered as one batch up to this size.
    private static let mergedBytesMax = 64 << 10
    /// About what one write to a subscriber's socket costs.
    private static let microsecondsPerDelivery = 10
    private static let pauseMicroseconds = 500...10_000

    /// - Parameters:
    ///   - time: returns the time used to check message expiry.
    ///   - isCutOff: whether this node has not heard from a primary for a while.
    init(time: @escaping @Sendable () -> Timestamp, isCutOff: @escaping @Sendable () -> Bool) {
        self.time = time
        self.isCutOff = isCutOff
    }

    func start() {
        thread.start { [self] in run() }
    }

    /// Tells every subscriber to resume on another node, because this one is about to stop.
    func leave() { inbox.send(.leave) }

    /// Tells every subscriber to reconnect, because a new epoch has reassigned message ids.
    func cutOff() { inbox.send(.cutOff) }

    /// Makes the subscribers that use a consumer's filter check it. Unlike `stored`, this causes no reads.
    func announceFilterChange() { inbox.send(.filterChanged) }

    /// Stops the thread. Subscribers get no further events.
    func stop() {
        inbox.send(.stop)
        thread.join()
    }

    // MARK: Replica interface

    /// Whether there are any subscribers.
    var isWanted: Bool { subscribers.load(ordering: .sequentiallyConsistent) > 0 }

    /// Reports that messages up to `index` are applied. Never blocks.
    ///
    /// - Parameter messages: the messages applied since the last call; nil if they were not collected.
    func advance(to index: UInt64, _ messages: [Message]?) {
        applied.store(index, ordering: .sequentiallyConsistent)
        // Check after the atomic store, so that a new subscriber sees either this index or these messages.
        guard isWanted else { return }
        let bytes = messages?.approximateBytes ?? 0
        let isFull = queuedBytes.load(ordering: .relaxed) + bytes > Self.queuedBytesMax
        if !isFull { queuedBytes.add(bytes, ordering: .relaxed) }
        inbox.send(.applied(isFull ? nil : messages, through: index))
    }

    // MARK: Subscriber interface

    /// Subscribes to all messages applied from now on, until the subscription is cancelled. The first event always
    /// gives the index up to which existing messages must be read from the log.
    ///
    /// - Parameter receive: called on the feed's thread, so it must not block.
    func subscribe(_ filter: MessageFilter, _ receive: @escaping @Sendable (FeedEvent) -> Void) -> MessageSubscription {
        let id = lastID.add(1, ordering: .relaxed).newValue
        subscribers.add(1, ordering: .sequentiallyConsistent)
        let from = applied.load(ordering: .sequentiallyConsistent)
        inbox.send(
            .subscribe(
                Subscriber(id: id, filter: filter, from: from, since: Clocks.monotonic(), receive: receive)
            )
        )
        return MessageSubscription { [self] in
            notified.load(ordering: .acquiring)
        } end: { [self] in
            subscribers.subtract(1, ordering: .sequentiallyConsistent)
            inbox.send(.unsubscribe(id))
        }
    }

    // MARK: Feed thread

    private func run() {
        var groups = Groups()
        var inputs: [Input] = []
        var nextCheck = Clocks.monotonic()
        var nextPlace = nextCheck + Self.placeInterval
        var isLeaving = false
        while true {
            inbox.receive(into: &inputs, until: groups.isEmpty ? nil : nextCheck)
            var deliveries = 0
            var hasFilterChange = false
            for input in Self.merged(inputs) {
                switch input {
                case .subscribe(let subscriber):
                    groups.add(subscriber)
                    subscriber.receive(.stored(through: max(subscriber.from, groups.through)))
                    if isLeaving { subscriber.receive(.cutOff) }
                case .unsubscribe(let id): groups.remove(id)
                case .applied(let messages, let through):
                    deliveries += groups.tell(messages, through: through, at: time())
                    notified.store(through, ordering: .releasing)
                    queuedBytes.subtract(messages?.approximateBytes ?? 0, ordering: .relaxed)
                case .filterChanged: hasFilterChange = true
                case .leave:
                    isLeaving = true
                    groups.cutOff { _ in true }
                case .cutOff: groups.cutOff { _ in true }
                case .stop: return
                }
            }
            if hasFilterChange { groups.tellAll(.filterChanged) }
            inputs.removeAll(keepingCapacity: true)
            Self.pause(after: deliveries)
            let now = Clocks.monotonic()
            guard now >= nextCheck else { continue }
            nextCheck = now + .milliseconds(500)
            if isCutOff() { groups.cutOff { now.since($0) >= Self.leaderlessTimeout } }
            guard now >= nextPlace else { continue }
            nextPlace = now + Self.placeInterval
            groups.tellAll(.passed(through: groups.through))
        }
    }

    /// Joins consecutive writes, because a delivery costs about the same for one message as for several.
    private static func merged(_ inputs: [Input]) -> [Input] {
        var merged: [Input] = []
        for input in inputs {
            if case .applied(let later?, let through) = input, case .applied(let earlier?, _) = merged.last,
                earlier.approximateBytes + later.approximateBytes <= mergedBytesMax
            {
                merged[merged.count - 1] = .applied(earlier + later, through: through)
            } else {
                merged.append(input)
            }
        }
        return merged
    }

    /// Lets messages collect while the last ones are written to many sockets. Otherwise a large audience would take the
    /// CPU time that writers need.
    private static func pause(after deliveries: Int) {
        let microseconds = min(deliveries * microsecondsPerDelivery, pauseMicroseconds.upperBound)
        if pauseMicroseconds.contains(microseconds) { usleep(UInt32(microseconds)) }
    }

    /// The subscribers with one filter. Deliveries refer to it directly, because a filter can be long to hash.
    private final class Group {
        var members: [UInt64: Subscriber] = [:]
        /// The matches among the messages that are being delivered.
        var wanted: [Message] = []
    }

    /// The subscribers, grouped by filter.
    struct Groups {
        private var groups: [MessageFilter: Group] = [:]
        private var subscribers: [UInt64: Subscriber] = [:]
        private var index = FilterIndex<Group>()
        private(set) var through: UInt64 = 0

        var isEmpty: Bool { subscribers.isEmpty }

        mutating func add(_ subscriber: Subscriber) {
            let group = groups[subscriber.filter] ?? Group()
            if group.members.isEmpty {
                groups[subscriber.filter] = group
                index.insert(group, for: subscriber.filter)
            }
            group.members[subscriber.id] = subscriber
            subscribers[subscriber.id] = subscriber
        }

        mutating func remove(_ id: UInt64) {
            guard let filter = subscribers.removeValue(forKey: id)?.filter, let group = groups[filter] else { return }
            group.members[id] = nil
            guard group.members.isEmpty else { return }
            groups[filter] = nil
            index.removeAll(for: filter) { _ in true }
        }

        /// Returns the number of subscribers that were given messages.
        mutating func tell(_ messages: [Message]?, through: UInt64, at now: Timestamp) -> Int {
            self.through = max(self.through, through)
            guard let messages else {
                tellAll(.stored(through: through))
                return 0
            }
            var matched: [Group] = []
            for message in messages {
                // The replica has omitted the deleted messages, and no limit hides a message this new.
                guard Visibility(isDeleted: false, expires: message.expires, now: now).isVisible else { continue }
                index.forEach(matching: message.envelope, id: message.id) { group in
                    if group.wanted.isEmpty { matched.append(group) }
                    group.wanted.append(message)
                }
            }
            for group in matched {
                let batch = NewMessages(group.wanted, through: through)
                group.wanted = []
                for subscriber in group.members.values { subscriber.receive(.messages(batch)) }
            }
            return matched.reduce(0) { $0 + $1.members.count }
        }

        func tellAll(_ event: FeedEvent) {
            for subscriber in subscribers.values { subscriber.receive(event) }
        }

        /// - Parameter isDue: called with the time of each subscription.
        func cutOff(where isDue: (Instant) -> Bool) {
            for subscriber in subscribers.values where isDue(subscriber.since) { subscriber.receive(.cutOff) }
        }
    }
}

extension FeedEvent {
    /// Applies a filter's `since`, which a `FilterIndex` ignores. Timestamps never decrease, so this drops a prefix.
    func droppingMessages(before since: Timestamp) -> FeedEvent {
        guard case .messages(let batch) = self,
            let early = batch.messages.prefix(while: { $0.timestamp < since }).last
        else { return self }
        return batch.after(early.id).map(FeedEvent.messages) ?? .passed(through: batch.through)
    }
}
