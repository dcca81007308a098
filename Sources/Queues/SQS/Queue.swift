import TandemBroker
import TandemCoding
import TandemConsumers
import TandemSecurity

/// A consumer viewed as an SQS queue. The queue is named after the consumer's recipient, and its tags and extra
/// attributes are stored in the consumer's labels.
struct Queue: Equatable, Sendable {
    /// A numeric attribute.
    struct Setting {
        let name: String
        let range: ClosedRange<Int>
        let standard: Int

        static let delay = Setting(name: "DelaySeconds", range: 0...900, standard: 0)
        static let size = Setting(name: "MaximumMessageSize", range: 1024...1_048_576, standard: 1_048_576)
        static let retention = Setting(name: "MessageRetentionPeriod", range: 60...1_209_600, standard: 345_600)
        static let wait = Setting(name: "ReceiveMessageWaitTimeSeconds", range: 0...20, standard: 0)
        static let all = [delay, size, retention, wait]
    }

    static let account = "123456789012"
    static let arnPrefix: String = "arn:aws:sqs:us-east-1:\(account):"
    static let sender: String = Scope.sqsSender
    static let visibilityRange = 0...43_200
    static let receiveMax: Int = 10
    private static let labelPrefix = "sqs:"

    let name: ExactText
    var settings: ConsumerSettings

    /// - Parameter cluster: makes the queue's message ids differ from those of other clusters.
    init(new name: ExactText, cluster: UInt64) {
        (self.name, settings) = (name, ConsumerSettings(recipient: name))
        settings.keep = true
        settings.attempts = 0
        settings.backoff = []
        settings.maxLeased = ConsumerLimits.openMax
        // Store the default explicitly, because the primary reads this label when it moves a dead letter here.
        settings.labels[ConsumerSettings.retentionPeriodLabel] = "\(Setting.retention.standard)"
        self[label: "Cluster"] = String(cluster, radix: 16)
        if name.text.isFIFOName { (settings.ordered, settings.maxBatchPerGroup) = (true, Self.receiveMax) }
    }

    /// Returns nil unless the consumer exists and receives exactly the messages that are sent to its name.
    init?(_ name: ExactText, _ settings: ConsumerSettings?) {
        guard let settings, settings.filter == MessageFilter(recipient: name.text), name.text.isQueueName,
            settings.ordered || !name.text.isFIFOName
        else { return nil }
        (self.name, self.settings) = (name, settings)
    }

    var isFIFO: Bool { name.text.isFIFOName }

    /// Whether this is the path of the endpoint, or of a queue in any account.
    static func isEndpoint(path: String) -> Bool {
        let parts: [Substring] = path.split(separator: "/", maxSplits: 1)
        return path == "/" || (parts.count == 2 && parts[0].utf8.count == account.utf8.count && UInt64(parts[0]) != nil)
    }

    /// The queue that an ARN of any region and account refers to.
    static func name(inARN arn: String) -> ExactText? {
        let parts: [Substring] = arn.split(separator: ":")
        guard parts.count == 6, parts[0] == "arn", parts[2] == "sqs", arn.hasSuffix(parts[5]) else { return nil }
        return ExactText(String(parts[5]))
    }

    /// The native API can store any label, so readers must expect invalid values.
    subscript(label name: String) -> String? {
        get { settings.labels[Self.labelPrefix + name] }
        set { settings.labels[Self.labelPrefix + name] = newValue }
    }

    /// A FIFO queue delays messages in its consumer, because schedules with different delays would change their order.
    subscript(setting: Setting) -> Int {
        get {
            if isFIFO, setting.name == Setting.delay.name { return Int(settings.delay?.components.seconds ?? 0) }
            guard let value = self[label: setting.name].flatMap({ Int($0) }) else { return setting.standard }
            return setting.range.contains(value) ? value : setting.standard
        }
        set {
            guard newValue != self[setting] else { return }
            if isFIFO, setting.name == Setting.delay.name {
                settings.delay = newValue > 0 ? .seconds(newValue) : nil
            } else {
                self[label: setting.name] = "\(newValue)"
            }
        }
    }

    /// A message's id depends only on stored data, so it survives a restore.
    ///
    /// - Parameters:
    ///   - number: the schedule number of a delayed message, and otherwise its id.
    ///   - digest: tells apart the messages that have the same number before and after a restore.
    func messageID(_ number: UInt64, digest: [UInt8]) -> String {
        let cluster = self[label: "Cluster"].flatMap { UInt64($0, radix: 16) } ?? 0
        return String(uuid: cluster ^ UInt64(digest: digest), number)
    }

    /// Always 20 digits, so that clients can also compare it as text.
    static func sequenceNumber(of id: UInt64) -> String { "\(10_000_000_000_000_000_000 + id)" }

    var tags: [String: String] { settings.labels.filter { !$0.key.hasPrefix(Self.labelPrefix) } }

    /// A nil value removes the tag.
    mutating func setTags(_ changes: [String: String?]) throws(SQSError) {
        for (key, value) in changes {
            guard (1...128).contains(key.unicodeScalars.count), (value?.unicodeScalars.count ?? 0) <= 256,
                !key.hasPrefix(Self.labelPrefix), !key.hasPrefix("aws:")
            else {
                throw SQSError(
                    .invalidParameterValue,
                    "The tag \(key.excerpt) needs a key of 1 to 128 characters that does not start with aws: or sqs:, "
                        + "and a value of up to 256."
                )
            }
            settings.labels[key] = value
        }
        guard tags.count <= 50 else { throw SQSError(.invalidParameterValue, "A queue can have at most 50 tags.") }
    }
}
