import TandemBroker
import TandemConsumers
import TandemSecurity
import TandemSharedAPI
import TandemThreads

/// Messages that NATS stores together or not at all.
final class Publication: Sendable {
    /// The part of `max_payload` that a sender can't use. It is for headers, and for the origin of a dead letter.
    static let reservedBytes: Int = 1024
    static let positionHeader: String = "Nats-Batch-Sequence"
    static let scheduleHeader: String = "Nats-Schedule"
    static let keyHeader: String = "Nats-Msg-Id"

    /// The last one has the key, so its position tells a retry how many there were.
    let messages: [NATSClient.Outgoing]
    /// The mailbox of each message.
    let mailboxes: [Mailbox]
    /// When each message is due; empty unless they are scheduled.
    let dueTimes: [Timestamp]
    /// Whether NATS will delete some of the messages by itself, which requires the removal mark.
    let isRemovedLater: Bool
    let begun: MonotonicInstant
    let key: String?

    /// - Parameters:
    ///   - key: NATS stores only one publication with this key, within the stream's `duplicate_window`.
    ///   - streams: all partitions.
    init(_ drafts: [Draft], key: String?, streams: [StreamReader], begun: MonotonicInstant) {
        var hasLifetimes = false
        var messages: [NATSClient.Outgoing] = []
        var mailboxes: [Mailbox] = []
        var dueTimes: [Timestamp] = []
        var previous: (recipient: ExactText, mailbox: Mailbox, subject: String)?
        let now: Timestamp = .wallClock
        for var draft in drafts {
            if previous?.recipient != ExactText(draft.recipient) {
                let mailbox = Mailbox(of: draft.recipient, partitions: streams.count)
                previous = (ExactText(draft.recipient), mailbox, mailbox.subject)
            }
            guard let (_, mailbox, subject) = previous else { preconditionFailure("it was set above") }
            var message = NATSClient.Outgoing(subject: subject)
            let due = draft.deliver?.moment(since: now)
            if let due {
                // NATS keeps one schedule for each subject.
                message.subject = mailbox.partition.ownSubject(Crypto.hex(Crypto.randomBytes(16)))
                message.headers = [(Self.scheduleHeader, "@at \(due)"), ("Nats-Schedule-Target", subject)]
                dueTimes.append(due)
                draft.deliver = nil
            }
            let start = max(due ?? now, now)
            if let expiry = draft.expires?.moment(since: start),
                let config = streams[mailbox.partition.number].latestInfo?.config,
                let lifetime = config.lifetime(ofMessageExpiringIn: expiry.duration(since: start))
            {
                let header = due == nil ? "Nats-TTL" : "Nats-Schedule-TTL"
                message.headers.append((header, "\(lifetime.components.seconds + 1)s"))
                hasLifetimes = true
            }
            message.data.reserveCapacity(draft.contentBytes + 128)
            message.data.append(json: draft, embeddingJSON: true)
            messages.append(message)
            mailboxes.append(mailbox)
        }
        if let key { messages[messages.count - 1].headers.append((Self.keyHeader, key)) }
        self.messages = messages
        self.mailboxes = mailboxes
        self.dueTimes = dueTimes
        isRemovedLater = hasLifetimes || !dueTimes.isEmpty
        self.key = key
        self.begun = begun
    }

    var partition: Partition { mailboxes[0].partition }
    var isBatch: Bool { messages.count > 1 }
    var isScheduled: Bool { !dueTimes.isEmpty }

    /// The most that `outgoing()` adds to a message.
    private var batchHeaderBytes: Int { isBatch ? GatewayLayout.batchHeaderBytes : 0 }

    /// The size of the largest message with its headers.
    var largestBytes: Int { messages.reduce(0) { max($0, $1.bytes) } + batchHeaderBytes }

    /// About how much the messages add to each replica.
    var storedBytes: Int {
        let overhead = GatewayLayout.recordBytes + batchHeaderBytes
        return messages.reduce(0) { $0 + $1.bytes + $1.subject.utf8.count + overhead }
    }

    /// The messages for one attempt. Each attempt is a new batch, so that NATS never joins the parts of two.
    func outgoing() -> [NATSClient.Outgoing] {
        guard isBatch else { return messages }
        let id = Crypto.hex(Crypto.randomBytes(8))
        var batch = messages
        for index in batch.indices {
            batch[index].headers += [("Nats-Batch-Id", id), (Self.positionHeader, String(index + 1))]
        }
        batch[batch.count - 1].headers.append(("Nats-Batch-Commit", "1"))
        return batch
    }

    /// NATS rejects a batch with a known key without saying where the original is. It does say so for a single message.
    /// This one is never stored, because no stream has the sequence number that it expects.
    var keyLookup: NATSClient.Outgoing {
        let headers = [(Self.keyHeader, key ?? ""), ("Nats-Expected-Last-Sequence", String(UInt64(1) << 56))]
        return NATSClient.Outgoing(subject: partition.ownSubject("lookup"), headers: headers)
    }
}
