import TandemBroker
import TandemConsumers
import TandemSecurity
import TandemSharedAPI

/// A Tandem consumer, which is a durable pull consumer of its recipient's stream.
///
/// NATS holds all its state. The settings that NATS lacks are JSON in the consumer's description.
struct Queue: Sendable {
    let name: ExactText
    let settings: ConsumerSettings
    let mailbox: Mailbox
    /// The state when NATS was asked.
    let info: ConsumerInfo
    /// The stream and the consumer, as the subjects of NATS name them.
    let address: String

    /// Nil if no gateway has created the consumer.
    init?(_ info: ConsumerInfo, partitions: Int) {
        let body: [UInt8] = Array((info.config.description ?? "").utf8)
        guard let fields = try? JSONFields(body: body, names: SettingsPatch.fieldNames + ["name"], example: "{}"),
            let name = try? fields.party("name"), info.config.durableName == Self.durableName(of: name),
            var settings = try? SettingsPatch(fields).applied(to: ConsumerSettings()),
            let recipient = settings.recipient
        else { return nil }
        // NATS enforces this, and an operator may have changed it there.
        settings.maxLeased = info.config.maxAckPending.flatMap { $0 > 0 ? $0 : nil } ?? ConsumerLimits.openMax
        self.name = name
        self.settings = settings
        self.info = info
        mailbox = Mailbox(of: recipient.text, partitions: partitions)
        address = Self.address(of: name, in: mailbox.partition)
        guard info.streamName == mailbox.partition.stream else { return nil }
    }

    static func address(of name: ExactText, in partition: Partition) -> String {
        "\(partition.stream).\(durableName(of: name))"
    }

    /// A name that NATS accepts, and that operators recognize if it is simple.
    static func durableName(of name: ExactText) -> String {
        let bytes: [UInt8] = Array(name.text.utf8)
        let isSimple = bytes.count <= 64 && bytes.allSatisfy(simpleBytes.contains)
        return isSimple ? "tandem-\(name.text)" : "tandem_\(Crypto.hex(Crypto.sha256(bytes).prefix(16)))"
    }

    private static let simpleBytes: Set<UInt8> = Set("abcdefghijklmnopqrstuvwxyz0123456789-_".utf8)

    /// Whether the queue was removed, and NATS keeps its consumer only for a successor.
    var isRemoved: Bool { info.config.isRemoved }

    /// How long NATS leases a job, unless a gateway sets another time for it.
    var ackWait: Duration { .nanoseconds(info.config.ackWait ?? 0) }

    /// NATS stores every lease and retry relative to `ack_wait`, so a new value would move them all. It can change only
    /// while there are none, and none can be added.
    var mayChangeAckWait: Bool { settings.paused && info.numAckPending == 0 }

    func isVisible(to caller: Caller) -> Bool { caller.mayView(name, with: settings.filter) }

    /// Why leasing could lose jobs, after a change with the NATS tools.
    var fault: String? {
        info.config.unsafeSetting(for: mailbox).map {
            "The NATS consumer \(address) has an unsafe \($0). Restore it with PUT /consumers/NAME, or create it again."
        }
    }
}

/// The reply to `CONSUMER.INFO`, with the fields that the gateway uses.
struct ConsumerInfo: Decodable, Sendable {
    struct Position: Decodable, Sendable {
        let streamSeq: UInt64
        /// Counts deliveries.
        let consumerSeq: UInt64?
    }

    let name: String
    let streamName: String
    let created: String
    let config: ConsumerConfiguration
    /// Every message up to here was delivered.
    let delivered: Position
    /// Every message up to here is acknowledged or deleted.
    let ackFloor: Position
    /// The messages that are leased or wait for a retry. NATS does not distinguish them.
    let numAckPending: UInt64
    let numPending: UInt64
    let cluster: StreamInfo.Cluster?

    /// The first sequence number that the consumer was to deliver.
    var start: UInt64 { max(config.optStartSeq ?? 1, 1) }

    /// The consumer needs no message up to here.
    var handledThrough: UInt64 { max(ackFloor.streamSeq, start - 1) }
}

/// The settings of a NATS consumer.
struct ConsumerConfiguration: Codable, Sendable {
    var durableName: String?
    var description: String?
    var filterSubject: String?
    var filterSubjects: [String]?
    var deliverPolicy: String = "by_start_sequence"
    var optStartSeq: UInt64?
    var ackPolicy: String = "explicit"
    /// Nanoseconds.
    var ackWait: Int64?
    /// Unlimited, because NATS drops a message after the last delivery. The gateway moves it to `deadTo` instead.
    var maxDeliver: Int? = -1
    var maxAckPending: Int?
    /// The limit on concurrent long polls.
    var maxWaiting: Int? = 10_000
    var backoff: [Int64]?
    var headersOnly: Bool?
    var inactiveThreshold: Int64?
    var metadata: [String: String]?

    private static let descriptionBytesMax = 4096
    private static let removalKey: String = "tandem.removed"
    /// A cluster remembers a removed queue for as long.
    private static let removedLifetime: Duration = .seconds(30 * 86400)

    var isRemoved: Bool { metadata?[Self.removalKey] != nil }

    /// The same consumer, hidden from users. NATS deletes it after `removedLifetime`.
    var markedAsRemoved: ConsumerConfiguration {
        var config = self
        config.metadata = [Self.removalKey: "true"]
        config.inactiveThreshold = Self.removedLifetime.wholeNanoseconds
        return config
    }

    /// - Parameter start: the first sequence number to deliver.
    init(_ name: ExactText, _ settings: ConsumerSettings, mailbox: Mailbox, start: UInt64?) throws(Problem) {
        let json = [UInt8].object { $0.add(settings, of: name) }
        guard json.count <= Self.descriptionBytesMax else {
            throw .invalidField("labels", "is too large; on NATS JetStream, all settings together have at most 4 KiB")
        }
        durableName = Queue.durableName(of: name)
        description = String(decoding: json, as: UTF8.self)
        filterSubject = mailbox.subject
        optStartSeq = start
        ackWait = settings.lease.wholeNanoseconds
        maxAckPending = settings.maxLeased
    }

    /// Whether the consumer, which may be of another application, could deliver the mailbox's messages.
    func mayInclude(_ mailbox: Mailbox) -> Bool {
        (filterSubjects ?? [filterSubject ?? ">"]).contains {
            $0 == mailbox.subject || $0.contains(where: "*>".contains)
        }
    }

    fileprivate func unsafeSetting(for mailbox: Mailbox) -> String? {
        let rules: [(isMet: Bool, setting: String)] = [
            (filterSubject == mailbox.subject, "filter_subject"), (ackPolicy == "explicit", "ack_policy"),
            ((maxDeliver ?? -1) <= 0, "max_deliver"), (backoff == nil, "backoff"),
            (headersOnly != true, "headers_only"),
            ((inactiveThreshold ?? 0) == 0, "inactive_threshold"),
        ]
        return rules.first { !$0.isMet }?.setting
    }
}

extension Duration {
    var wholeNanoseconds: Int64 { components.seconds * 1_000_000_000 + components.attoseconds / 1_000_000_000 }
}
