import Coding
import Consumers
import HTTPAPI
import Messaging
import Security

/// A consumer viewed as an SQS queue. The queue is named after the consumer's recipient, and its tags and extra
/// attributes are stored in the consumer's labels.
struct Queue: Equatable, Sendable {
    /// A numeric attribute that is stored in a label.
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
    static let sender: String = Scope.sqsSender
    static let visibilityRange = 0...43_200
    static let unsupportedAttributes = [
        "Policy", "FifoQueue", "ContentBasedDeduplication", "DeduplicationScope", "FifoThroughputLimit",
        "KmsMasterKeyId", "KmsDataKeyReusePeriodSeconds", "SqsManagedSseEnabled", "RedriveAllowPolicy",
    ]
    private static let labelPrefix = "sqs:"
    private static let modifiedLabel = labelPrefix + "LastModifiedTimestamp"

    let name: ExactText
    private(set) var settings: ConsumerSettings

    init(new name: ExactText) {
        (self.name, settings) = (name, ConsumerSettings(recipient: name))
        settings.keep = true
        settings.attempts = 0
        settings.backoff = []
        settings.maxLeased = ConsumerLimits.openMax
        // Store the default explicitly, because the primary reads this label when it moves a dead letter here.
        settings.labels[ConsumerSettings.retentionPeriodLabel] = "\(Setting.retention.standard)"
    }

    /// Returns nil unless the consumer exists and receives exactly the messages that are sent to its name.
    init?(_ name: ExactText, _ settings: ConsumerSettings?) {
        guard let settings, settings.filter == MessageFilter(recipient: name.text), name.text.isIdentifier() else {
            return nil
        }
        (self.name, self.settings) = (name, settings)
    }

    /// The native API can store any label, so an invalid one counts as unset.
    subscript(setting: Setting) -> Int {
        guard !settings.labels.isEmpty,
            let value = settings.labels[Self.labelPrefix + setting.name].flatMap({ Int($0) })
        else {
            return setting.standard
        }
        return setting.range.contains(value) ? value : setting.standard
    }

    var tags: [String: String] { settings.labels.filter { !$0.key.hasPrefix(Self.labelPrefix) } }

    /// A nil value removes the tag.
    mutating func setTags(_ changes: [String: String?]) throws(SQSError) {
        for (key, value) in changes {
            guard (1...128).contains(key.unicodeScalars.count), value?.unicodeScalars.count ?? 0 <= 256,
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

    /// All attributes except the numbers of messages.
    func attributes(created: Timestamp) -> [String: String] {
        let created = "\(created.millisecondsSinceEpoch / 1000)"
        var attributes = [
            "QueueArn": Self.arn(name), "CreatedTimestamp": created, "SqsManagedSseEnabled": "false",
            "LastModifiedTimestamp": settings.labels[Self.modifiedLabel] ?? created,
            "VisibilityTimeout": "\(settings.lease.components.seconds)",
        ]
        for setting in Setting.all { attributes[setting.name] = "\(self[setting])" }
        if let target = settings.deadTo {
            let policy = [UInt8].object { json in
                json.add("deadLetterTargetArn", Self.arn(target))
                json.add("maxReceiveCount", settings.attempts)
            }
            attributes["RedrivePolicy"] = String(decoding: policy, as: UTF8.self)
        }
        return attributes
    }

    mutating func markModified(at time: Timestamp) {
        settings.labels[Self.modifiedLabel] = "\(time.millisecondsSinceEpoch / 1000)"
    }

    mutating func setAttributes(_ attributes: [String: String]) throws(SQSError) {
        for (name, value) in attributes.sorted(by: { $0.key < $1.key }) {
            if let setting = Setting.all.first(where: { $0.name == name }) {
                let number = try Self.number(value, in: setting.range, name)
                if number != self[setting] { settings.labels[Self.labelPrefix + name] = "\(number)" }
            } else if name == "VisibilityTimeout" {
                settings.lease = .seconds(try Self.number(value, in: Self.visibilityRange, name))
            } else if name == "RedrivePolicy" {
                try setRedrivePolicy(value)
            } else if !Self.unsupportedAttributes.contains(name) {
                throw SQSError(.invalidAttributeName, "The attribute \(name.excerpt) is unknown or read-only.")
            } else if !["", "false"].contains(value.lowercased()) {
                throw .unsupported("the attribute \(name)")
            }
        }
    }

    private mutating func setRedrivePolicy(_ text: String) throws(SQSError) {
        guard !text.isEmpty else { return (settings.deadTo, settings.attempts) = (nil, 0) }
        let example = #"{"deadLetterTargetArn":"\#(Self.arn("OTHER-QUEUE"))","maxReceiveCount":10}"#
        let names = ["deadLetterTargetArn", "maxReceiveCount"]
        guard text.utf8.count <= 1024,
            let fields = try? JSONFields(body: Array(text.utf8), names: names, example: example),
            let arn = fields[names[0]]?.text?.split(separator: ":"), arn.count == 6, arn[2] == "sqs",
            arn[5] != name.text
        else { throw SQSError(.invalidParameterValue, "RedrivePolicy must look like \(example).") }
        let count = fields[names[1]].map { $0.text ?? "\($0.wholeNumber ?? 0)" } ?? "10"
        (settings.deadTo, settings.attempts) = (
            ExactText(String(arn[5])), try Self.number(count, in: 1...1000, names[1])
        )
    }

    private static func arn(_ name: ExactText) -> String { "arn:aws:sqs:us-east-1:\(account):\(name.text)" }

    private static func number(_ text: String, in range: ClosedRange<Int>, _ name: String) throws(SQSError) -> Int {
        if let number = Int(text), range.contains(number) { return number }
        throw SQSError(
            .invalidAttributeValue,
            "\(name) must be an integer from \(range.lowerBound) to \(range.upperBound)."
        )
    }
}
