import TandemBroker
import TandemCoding
import TandemConsumers
import TandemSharedAPI

/// Reads and changes the attributes of a queue.
extension Queue {
    /// The attributes of FIFO queues with their values, the default first.
    private static let fifoChoices: [String: [String]] = [
        "ContentBasedDeduplication": ["false", "true"], "DeduplicationScope": ["queue", "messageGroup"],
        "FifoThroughputLimit": ["perQueue", "perMessageGroupId"],
    ]
    /// The attributes that have no effect in Tandem. An operator must allow them.
    private static let storedOnly: [String] = [
        "Policy", "RedriveAllowPolicy", "KmsMasterKeyId", "KmsDataKeyReusePeriodSeconds", "SqsManagedSseEnabled",
    ]
    /// The attributes that a queue may lack.
    static let optionalAttributes: [String] = ["FifoQueue", "RedrivePolicy"] + storedOnly + fifoChoices.keys

    var deduplicatesByContent: Bool { self[label: "ContentBasedDeduplication"] == "true" }
    var deduplicatesByGroup: Bool { self[label: "DeduplicationScope"] == "messageGroup" }

    /// All attributes except the numbers of messages.
    func attributes(created: Timestamp) -> [String: String] {
        let created = "\(created.millisecondsSinceEpoch / 1000)"
        var attributes: [String: String] = [
            "QueueArn": Self.arnPrefix + name.text, "CreatedTimestamp": created, "SqsManagedSseEnabled": "false",
            "LastModifiedTimestamp": self[label: "LastModifiedTimestamp"] ?? created,
            "VisibilityTimeout": "\(settings.lease.components.seconds)",
        ]
        for setting in Setting.all { attributes[setting.name] = "\(self[setting])" }
        if self[label: "KmsMasterKeyId"] != nil { attributes["KmsDataKeyReusePeriodSeconds"] = "300" }
        for name in Self.storedOnly { attributes[name] = self[label: name] ?? attributes[name] }
        if isFIFO {
            attributes["FifoQueue"] = "true"
            for (name, choices) in Self.fifoChoices { attributes[name] = self[label: name] ?? choices[0] }
        }
        if let target = settings.deadTo {
            let policy = [UInt8].object { json in
                json.add("deadLetterTargetArn", (self[label: "RedriveArnPrefix"] ?? Self.arnPrefix) + target.text)
                json.add("maxReceiveCount", settings.attempts)
            }
            attributes["RedrivePolicy"] = String(decoding: policy, as: UTF8.self)
        }
        return attributes
    }

    mutating func markModified(at time: Timestamp) {
        self[label: "LastModifiedTimestamp"] = "\(time.millisecondsSinceEpoch / 1000)"
    }

    /// - Parameter storing: whether to accept the attributes that have no effect.
    mutating func setAttributes(_ attributes: [String: String], storing: Bool) throws(SQSError) {
        for (name, value) in attributes.sorted(by: { $0.key < $1.key }) {
            if let setting = Setting.all.first(where: { $0.name == name }) {
                self[setting] = try Self.number(value, in: setting.range, name)
            } else if name == "VisibilityTimeout" {
                settings.lease = .seconds(try Self.number(value, in: Self.visibilityRange, name))
            } else if name == "RedrivePolicy" {
                try setRedrivePolicy(value)
            } else if name == "FifoQueue" {
                guard isFIFO ? value.lowercased() == "true" : value.turnsOff else { throw Self.wrongType }
            } else if let choices = Self.fifoChoices[name] {
                try setFIFOAttribute(name, to: value, of: choices)
            } else if Self.storedOnly.contains(name) {
                try store(value, as: name, isAllowed: storing)
            } else {
                throw SQSError(.invalidAttributeName, "The attribute \(name.excerpt) is unknown or read-only.")
            }
        }
    }

    static let wrongType = SQSError(
        .invalidParameterValue,
        "FifoQueue must be true if the queue's name ends in .fifo, and only then. A queue's type can't change."
    )

    private mutating func setFIFOAttribute(_ name: String, to value: String, of choices: [String]) throws(SQSError) {
        guard isFIFO else {
            if value.turnsOff { return }
            throw SQSError(.invalidAttributeName, "The attribute \(name) exists only for FIFO queues.")
        }
        guard let choice = choices.first(where: { $0.lowercased() == value.lowercased() }) else {
            throw SQSError(.invalidAttributeValue, "\(name) must be \(choices.joined(separator: " or ")).")
        }
        self[label: name] = choice == choices[0] ? nil : choice
    }

    private mutating func store(_ value: String, as name: String, isAllowed: Bool) throws(SQSError) {
        guard !value.turnsOff else { return self[label: name] = nil }
        guard isAllowed else {
            throw SQSError(
                .unsupportedOperation,
                "Tandem can't enforce the attribute \(name). To store it without effect, start every node with "
                    + "--sqs-store-attributes."
            )
        }
        func requireObject(with names: String...) throws(SQSError) {
            guard (try? JSONFields(body: Array(value.utf8), names: names, example: "{}")) == nil else { return }
            throw SQSError(.invalidAttributeValue, "\(name) must be a JSON object of \(names.joined(separator: ", ")).")
        }
        switch name {
        case "Policy": try requireObject(with: "Version", "Id", "Statement")
        case "RedriveAllowPolicy": try requireObject(with: "redrivePermission", "sourceQueueArns")
        case "KmsDataKeyReusePeriodSeconds": _ = try Self.number(value, in: 60...86_400, name)
        case "SqsManagedSseEnabled":
            guard value.lowercased() == "true" else {
                throw SQSError(.invalidAttributeValue, "\(name) must be true or false.")
            }
        default: break
        }
        self[label: name] = value
    }

    private mutating func setRedrivePolicy(_ text: String) throws(SQSError) {
        self[label: "RedriveArnPrefix"] = nil
        guard !text.isEmpty else { return (settings.deadTo, settings.attempts) = (nil, 0) }
        let example = #"{"deadLetterTargetArn":"\#(Self.arnPrefix)OTHER-QUEUE","maxReceiveCount":10}"#
        let names = ["deadLetterTargetArn", "maxReceiveCount"]
        guard text.utf8.count <= 1024,
            let fields = try? JSONFields(body: Array(text.utf8), names: names, example: example),
            let arn = fields[names[0]]?.text, let target = Self.name(inARN: arn), target != name
        else { throw SQSError(.invalidParameterValue, "RedrivePolicy must look like \(example).") }
        guard target.text.isFIFOName == isFIFO else {
            throw SQSError(.invalidParameterValue, "The queues of a RedrivePolicy must both be FIFO, or both standard.")
        }
        let count = fields[names[1]].map { $0.text ?? "\($0.wholeNumber ?? 0)" } ?? "10"
        (settings.deadTo, settings.attempts) = (target, try Self.number(count, in: 1...1000, names[1]))
        // Keep the region and the account, because tools such as Terraform wait until they read back what they wrote.
        let prefix = String(arn.dropLast(target.text.count))
        if prefix != Self.arnPrefix { self[label: "RedriveArnPrefix"] = prefix }
    }

    private static func number(_ text: String, in range: ClosedRange<Int>, _ name: String) throws(SQSError) -> Int {
        if let number = Int(text), range.contains(number) { return number }
        throw SQSError(
            .invalidAttributeValue,
            "\(name) must be an integer from \(range.lowerBound) to \(range.upperBound)."
        )
    }
}

extension String {
    /// Whether this value of an attribute turns its feature off.
    fileprivate var turnsOff: Bool { isEmpty || lowercased() == "false" }
}
