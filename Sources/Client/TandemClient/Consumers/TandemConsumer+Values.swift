public import Messaging

extension TandemConsumer {
    /// A consumer's settings. Nil selects the cluster's default.
    public struct Settings: Hashable, Codable, Sendable {
        /// Selects only this recipient's messages.
        public var recipient: String?
        /// Selects the messages of any of up to 100 recipients.
        public var recipients: [String]?
        /// Selects the messages of every recipient that starts with this text.
        public var recipientPrefix: String?
        /// Selects only messages in which each named attribute has one of the given values.
        public var match: [String: [String]]?
        /// Selects only this sender's messages.
        public var sender: String?
        /// The number of failed attempts after which a message is dead, or 0 for no limit. The default is 10.
        public var attempts: Int?
        /// The limit on leases for all workers together. The default is 1,000, or 8 with `push`.
        public var maxLeased: Int?
        /// The limit on leases for the messages of one group.
        public var maxLeasedPerGroup: Int?
        /// Delivers a message only after the previous one of its group is handled or dead.
        public var ordered = false
        /// With `ordered`, lets one lease take this many consecutive messages of a group. The caller keeps their order.
        public var maxBatchPerGroup: Int?
        /// The limit on new leases for all workers together, such as `10/s`, `500/h` or `100/5m`.
        public var rate: String?
        /// The limit on new leases for the messages of one group.
        public var ratePerGroup: String?
        /// Refuses senders while the queue has this many unhandled jobs. Setting it also sets `keep`.
        public var maxMessages: Int? { didSet { keep = keep || maxMessages != nil } }
        /// The same for the size of those jobs.
        public var maxBytes: Int? { didSet { keep = keep || maxBytes != nil } }
        /// Protects unhandled and dead messages from the retention limits on age and count.
        public var keep = false
        /// Stops leases and pushes.
        public var paused = false
        /// Sends dead letters to this recipient instead of listing them.
        public var deadTo: String?
        /// Metadata of up to 8 KiB.
        public var labels: [String: String]?
        /// Makes the cluster deliver the messages to a URL.
        public var push: Push?
        private var leaseText: String?
        private var timeoutText: String?
        private var backoffTexts: [String]?
        private var delayText: String?
        private var removeHandledText: String?
        /// Nil instead of false, because responses omit the field then.
        private var collapseFlag: Bool?

        /// Delivers only the latest of a group's unread messages. The others count as `collapsed`.
        public var collapse: Bool {
            get { collapseFlag ?? false }
            set { collapseFlag = newValue ? true : nil }
        }

        /// Whether `removeHandled` is a default that nobody has chosen.
        var hasDefaultCleanup = false

        /// Removes the handled jobs once they are this old and no consumer needs them. Setting it turns on
        /// `keep`. It requires a recipient, a list or a prefix.
        public var removeHandled: Duration? {
            get { removeHandledText.flatMap(Duration.init(shortForm:)) }
            set {
                removeHandledText = newValue?.shortForm
                hasDefaultCleanup = false
                if newValue != nil { keep = true }
            }
        }

        /// How long after it was stored a message can first be leased, up to 12 hours.
        public var delay: Duration? {
            get { delayText.flatMap(Duration.init(shortForm:)) }
            set { delayText = newValue?.shortForm }
        }

        /// The duration of a lease, up to 12 hours. The default is 30 seconds.
        public var lease: Duration? {
            get { leaseText.flatMap(Duration.init(shortForm:)) }
            set { leaseText = newValue?.shortForm }
        }

        /// How long one attempt may take before it fails.
        public var timeout: Duration? {
            get { timeoutText.flatMap(Duration.init(shortForm:)) }
            set { timeoutText = newValue?.shortForm }
        }

        /// The delays before successive retries; the last delay repeats. The default grows from a second to an hour.
        public var backoff: [Duration]? {
            get { backoffTexts?.compactMap(Duration.init(shortForm:)) }
            set { backoffTexts = newValue?.map(\.shortForm) }
        }

        /// Creates settings. Without a recipient or sender, the consumer gets every message.
        public init(
            recipient: String? = nil,
            sender: String? = nil,
            lease: Duration? = nil,
            attempts: Int? = nil,
            backoff: [Duration]? = nil
        ) {
            self.recipient = recipient
            self.sender = sender
            self.attempts = attempts
            self.lease = lease
            self.backoff = backoff
        }

        /// The settings that select messages.
        package var filter: ReadFilter {
            let names = recipients ?? recipient.map { [$0] }
            return ReadFilter(recipients: names, recipientPrefix: recipientPrefix, sender: sender, match: match ?? [:])
        }

        private enum CodingKeys: String, CodingKey {
            case recipient, sender, attempts, maxLeased, ordered, keep, paused, deadTo, labels, push
            case recipients, recipientPrefix, match, maxLeasedPerGroup, maxBatchPerGroup, rate, ratePerGroup
            case maxMessages, maxBytes
            case collapseFlag = "collapse"
            case delayText = "delay"
            case removeHandledText = "removeHandled"
            case leaseText = "lease"
            case timeoutText = "timeout"
            case backoffTexts = "backoff"
        }
    }

    /// A webhook.
    public struct Push: Hashable, Codable, Sendable {
        /// The webhook's URL. Its origin must be allowed with `--push-to`.
        public var url: String
        /// Up to two `whsec_` signing secrets, or nil to keep the current ones. The cluster never returns them.
        public var secrets: [String]?
        /// Fixed headers such as `Authorization`, or nil to keep the current ones. The cluster never returns them.
        public var headers: [String: String]?
        /// `content` to send the bare content; nil or `message` to send the message in JSON.
        public var body: String?
        /// The maximum number of requests in any second.
        public var rate: Int?
        /// The last request that the receiver accepted from the current primary. Only `status()` returns it.
        public private(set) var lastSuccess: PushAttempt?
        /// The same for the last request that failed.
        public private(set) var lastFailure: PushAttempt?

        /// Creates a webhook.
        public init(url: String, secrets: [String]?) { (self.url, self.secrets) = (url, secrets) }
    }

    /// A finished webhook request.
    public struct PushAttempt: Hashable, Codable, Sendable {
        /// When the request started.
        public let time: Timestamp
        /// The HTTP status; nil if there was no response.
        public let status: Int?
        /// How long the request took.
        public let durationMilliseconds: Int
        /// Why it failed.
        public let reason: String?
        /// The start of the response's body. It requires the scope `admin`.
        public let response: String?
    }

    /// A position in the log.
    public enum Position: Hashable, Sendable {
        /// After the message with this id; 0 is the beginning.
        case after(UInt64)
        /// After every existing message.
        case latest
    }

    /// How many messages have left a consumer without an ack, by reason.
    public struct Totals: Hashable, Codable, Sendable {
        /// The messages that expired.
        public let expired: UInt64
        /// The part of `expired` that were dead letters.
        public let expiredDead: UInt64
        /// The messages that were deleted by id.
        public let deleted: UInt64
        /// The messages that a retention limit or a filling disk removed.
        public let dropped: UInt64
        /// The dead letters that were discarded.
        public let discarded: UInt64
        /// The messages that a seek, a purge or a change of the filter skipped.
        public let skipped: UInt64
        /// The messages that a later one of their group replaced.
        public let collapsed: UInt64
        /// The messages that went to `deadTo`, or that a move task moved. Nil until there is one.
        public let moved: UInt64?
        /// The part of `moved` that expired or was removed in `deadTo` before any consumer handled it.
        public let movedLost: UInt64?
    }

    /// A consumer's settings, position and counts.
    public struct Status: Hashable, Codable, Sendable {
        /// The consumer's name.
        public let name: String
        /// The settings, with the defaults filled in.
        public let settings: Settings
        /// Every message up to this id is handled, leased, waiting or dead.
        public let after: UInt64
        /// The number of messages that were never leased, up to 100,000. Only `status()` and `consumers(prefix:)`
        /// return it.
        public let unread: Int?
        /// True if the node ran out of time to count, so that `unread` and `backlog` may be too low. Otherwise nil.
        public let unreadIsLowerBound: Bool?
        /// The number of messages that are unread or wait for a retry. Nil if `unread` is nil.
        public let backlog: Int?
        /// How long the oldest message of the backlog has been available to workers.
        public let backlogAgeSeconds: Int?
        /// The messages that workers hold.
        public let leased: Int
        /// The messages that wait for a retry.
        public let waiting: Int
        /// The dead letters.
        public let dead: Int
        /// Whether retention may have removed unhandled messages since the last ack or seek.
        public let gap: Bool
        /// The messages that left without an ack. Without `keep`, it is nil until there are any.
        public let totals: Totals?
        /// Why an operator should check the consumer, such as `dead` or `dropped`, the most urgent reason first. Later
        /// versions may add reasons. Nil from a gateway.
        public let attention: [String]?
        /// True if other queues have replaced this one, which delivers only the jobs that it already had.
        public let draining: Bool?

        private enum CodingKeys: CodingKey {
            case name, after, unread, unreadIsLowerBound, backlog, backlogAgeSeconds, leased, waiting, dead, gap
            case totals, attention, draining
        }

        /// Decodes the flat object of the HTTP API.
        public init(from decoder: any Decoder) throws {
            settings = try Settings(from: decoder)
            let values = try decoder.container(keyedBy: CodingKeys.self)
            unread = try values.decodeIfPresent(Int.self, forKey: .unread)
            unreadIsLowerBound = try values.decodeIfPresent(Bool.self, forKey: .unreadIsLowerBound)
            backlog = try values.decodeIfPresent(Int.self, forKey: .backlog)
            backlogAgeSeconds = try values.decodeIfPresent(Int.self, forKey: .backlogAgeSeconds)
            name = try values.decode(String.self, forKey: .name)
            after = try values.decode(UInt64.self, forKey: .after)
            leased = try values.decode(Int.self, forKey: .leased)
            waiting = try values.decode(Int.self, forKey: .waiting)
            dead = try values.decode(Int.self, forKey: .dead)
            gap = try values.decode(Bool.self, forKey: .gap)
            totals = try values.decodeIfPresent(Totals.self, forKey: .totals)
            attention = try values.decodeIfPresent([String].self, forKey: .attention)
            draining = try values.decodeIfPresent(Bool.self, forKey: .draining)
        }

        /// Encodes the flat object of the HTTP API.
        public func encode(to encoder: any Encoder) throws {
            try settings.encode(to: encoder)
            var values = encoder.container(keyedBy: CodingKeys.self)
            try values.encodeIfPresent(unread, forKey: .unread)
            try values.encodeIfPresent(unreadIsLowerBound, forKey: .unreadIsLowerBound)
            try values.encodeIfPresent(backlog, forKey: .backlog)
            try values.encodeIfPresent(backlogAgeSeconds, forKey: .backlogAgeSeconds)
            try values.encode(name, forKey: .name)
            try values.encode(after, forKey: .after)
            try values.encode(leased, forKey: .leased)
            try values.encode(waiting, forKey: .waiting)
            try values.encode(dead, forKey: .dead)
            try values.encode(gap, forKey: .gap)
            try values.encodeIfPresent(totals, forKey: .totals)
            try values.encodeIfPresent(attention, forKey: .attention)
            try values.encodeIfPresent(draining, forKey: .draining)
        }
    }

    /// A leased message.
    public struct Delivery: Hashable, Codable, Sendable {
        /// Identifies this attempt to the cluster.
        public let lease: String
        /// The number of the attempt, from 1.
        public let attempt: Int
        /// When the lease ends unless it is extended.
        public let until: Timestamp
        /// The message to handle.
        public let message: Message
        /// True if a handler that still runs an earlier attempt must stop.
        let restart: Bool?
    }

    /// A message that was delivered but not acknowledged.
    public struct OpenMessage: Hashable, Codable, Sendable {
        /// Why a message is open.
        public enum State: String, Codable, Sendable { case leased, waiting, dead }

        /// The current state.
        public let state: State
        /// The number of attempts so far.
        public let attempt: Int
        /// The end of the lease or the backoff.
        public let until: Timestamp?
        /// Why the last attempt failed.
        public let reason: String?
        /// When the latest attempt began.
        public let started: Timestamp?
        /// The worker of the latest attempt, if it gave its name.
        public let worker: String?
        /// The message.
        public let message: Message
    }
}
