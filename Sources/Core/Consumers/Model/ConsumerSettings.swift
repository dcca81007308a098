package import TandemBroker

/// Which messages a consumer receives, and how they are delivered and retried.
package struct ConsumerSettings: Hashable, Sendable {
    /// A webhook target.
    package struct Push: Hashable, Sendable {
        package var url: String
        package var secrets: [String]
        /// Fixed request headers, by their names in lower case. Like the secrets, they are never shown.
        package var headers: [String: String] = [:]
        /// Whether the body is the bare content instead of the message in JSON.
        package var sendsContent: Bool = false
        /// The maximum number of requests in any second.
        package var rate: Int?

        package static let secretsCount = 0...2
        package static let rates: ClosedRange<Int> = 1...10_000
        package static let headersMax: Int = 16
        static let headerBytesMax: Int = 8 << 10

        package init(url: String, secrets: [String]) { (self.url, self.secrets) = (url, secrets) }

        var headerBytes: Int { headers.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count } }

        /// Everything but the URL and the secrets is an option.
        var hasOptions: Bool { !headers.isEmpty || sendsContent || rate != nil }
    }

    package var filter = MessageFilter()
    package var lease = Duration.seconds(30)
    /// How long one attempt may take, however often its lease is extended.
    package var timeout: Duration?
    /// The number of failed deliveries after which a message is dead; 0 means no limit.
    package var attempts = 10
    /// The delay after each failed attempt. The last one repeats.
    package var backoff = Self.defaultBackoff
    package var maxLeased = 1000
    package var maxLeasedPerGroup: Int?
    /// Whether a message must be acknowledged or dead before the next one of its group is leased.
    package var ordered = false
    /// With `ordered`: how many consecutive messages of a group one lease request may take. Nil means one.
    package var maxBatchPerGroup: Int?
    /// How long after it was stored a message can first be leased.
    package var delay: Duration?
    /// Whether only the latest of a group's unread messages is delivered.
    package var collapse = false
    /// The limit on new leases for all workers together. Retries count too.
    package var rate: LeaseRate?
    package var ratePerGroup: LeaseRate?
    /// Whether unhandled messages are exempt from `maxAge` and `maxMessages`.
    package var keep = false
    /// The age at which a message of the consumer's recipients is removed, once no consumer needs it. Requires `keep`.
    package var removeHandled: Duration?
    /// The limits on unhandled messages, at which senders are refused. They require `keep`.
    package var maxMessages: Int?
    package var maxBytes: Int?
    package var paused = false
    package var push: Push?
    /// The recipient to which dead messages are moved.
    package var deadTo: ExactText?
    package var labels: [String: String] = [:]

    /// The default of `maxLeased` for a consumer with `push`.
    package static let defaultPushMaxLeased = 8
    private static let defaultBackoff: [Duration] = [1, 10, 60, 600, 3600].map { .seconds($0) }

    package init(recipient: ExactText? = nil, sender: ExactText? = nil) {
        self.recipient = recipient
        self.sender = sender
    }

    package var recipient: ExactText? {
        get { filter.recipient }
        set { filter.recipient = newValue }
    }

    package var sender: ExactText? {
        get { filter.sender }
        set { filter.sender = newValue }
    }

    package var sizeLimits: RetentionPolicy {
        RetentionPolicy(maxMessages: maxMessages.map { UInt64($0) }, maxBytes: maxBytes.map { UInt64($0) })
    }

    /// The name of the first size limit in use.
    var sizeSetting: String? {
        if maxMessages != nil { return "maxMessages" }
        return maxBytes == nil ? nil : "maxBytes"
    }

    /// Whether the primary does background work for this consumer, even without client requests.
    package var isMonitored: Bool { keep || push != nil }

    /// The label in which the SQS API keeps a queue's retention period, in seconds. It is the only label that the core
    /// reads. Stored queues have it as a label, and clients see it as one.
    package static let retentionPeriodLabel = "sqs:MessageRetentionPeriod"
    /// The lifetime that an SQS message is stored with, so that a longer period still applies to it.
    package static let retentionPeriodMax: Duration = .seconds(14 * 86400)

    /// The minimum time to keep dead letters that are moved to this consumer's queue.
    var retentionPeriod: Duration? { labels[Self.retentionPeriodLabel].flatMap { UInt32($0) }.map { .seconds($0) } }

    /// Whether dead letters wait for the next lease request before they move, as in SQS. A slow worker can acknowledge
    /// them until then.
    var movesDeadOnLease: Bool { push == nil && retentionPeriod != nil }

    /// Whether a group's first message can be leased again while the rest of its batch is still leased, as in SQS.
    var retriesWithinBatch: Bool { maxBatchPerGroup != nil && retentionPeriod != nil }

    /// Whether these settings may lack a label, a name, a filter or a webhook's setting that the previous ones had.
    func dropsText(of previous: ConsumerSettings) -> Bool {
        let dropsLabel = previous.labels.contains { labels[$0.key] != $0.value }
        let dropsName = previous.deadTo != nil && previous.deadTo != deadTo
        return dropsLabel || dropsName || previous.filter != filter || (previous.push != nil && previous.push != push)
    }

    /// The total size of the variable-length settings: the labels, and the push URL and headers.
    var variableBytes: Int { labelBytes + (push.map { $0.url.utf8.count + $0.headerBytes } ?? 0) }

    var labelBytes: Int { labels.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count } }

    /// How many messages of one group may be leased at a time, apart from batches; nil if only `maxLeased` applies.
    var groupLimit: Int? { ordered ? 1 : maxLeasedPerGroup }

    /// Whether a group's later messages replace its earlier ones.
    func collapses(_ group: ExactText) -> Bool { collapse && !group.text.isEmpty }

    /// How many jobs of a group may run at a time. An old job that ran beside its replacement could finish last.
    func leaseLimit(in group: ExactText) -> Int? { collapses(group) ? 1 : groupLimit }

    /// Whether leases depend on the leased and waiting messages of each group.
    var tracksGroups: Bool { groupLimit != nil || collapse }

    /// Whether a group may have to wait while others are served.
    var limitsGroups: Bool { tracksGroups || ratePerGroup != nil }

    /// Checks the limits. The gateway checks the syntax of the push URL and secrets.
    package func validate() throws(ConsumerError) {
        for setting in Self.table { try setting.validate(in: self) }
        if let violation = filter.violation { throw .invalid(field: violation.field, rule: violation.rule) }
        if let deadTo, filter.includes(recipient: deadTo.text) {
            throw .invalid(
                field: "deadTo",
                rule: "requires a different recipient, or the consumer would receive its own dead messages"
            )
        }
        if let field = removeHandled == nil ? sizeSetting : "removeHandled" {
            guard keep else {
                throw .invalid(field: field, rule: "requires keep; to turn off keep, also set it to null")
            }
            guard filter.restrictsRecipients else {
                throw .invalid(field: field, rule: "requires recipient, recipients or recipientPrefix")
            }
        }
        if push != nil, lease == .zero { throw .invalid(field: "lease", rule: "must be longer than 0s with push") }
        if maxBatchPerGroup != nil, !ordered || push != nil {
            throw .invalid(field: "maxBatchPerGroup", rule: "requires ordered, and can't be used with push")
        }
        if maxBatchPerGroup != nil, collapse {
            throw .invalid(field: "collapse", rule: "can't be used with maxBatchPerGroup; set that to null")
        }
    }
}

extension ConsumerSettings {
    /// Every setting, in the order of the API's responses. Validation, the stored encoding and JSON all follow this
    /// table.
    ///
    /// The tags are stored on disk: never change or reuse one. Tags 0, 1, 20 and 21 are reserved.
    package static let table: [ConsumerSetting] = [
        .init("recipient", tag: 2, .name(\.recipient)),
        .init("recipients", tag: 14, .names(\.filter.recipients)),
        .init("recipientPrefix", tag: 15, .name(\.filter.recipientPrefix)),
        .init("sender", tag: 3, .name(\.sender)),
        .init("match", tag: 16, .match),
        .init("lease", tag: 4, .duration(\.lease, .zero...ConsumerLimits.leaseMax)),
        .init("timeout", tag: 36, .optionalDuration(\.timeout, .seconds(1)...ConsumerLimits.delayMax)),
        .init("attempts", tag: 5, .number(\.attempts, 0...ConsumerLimits.attemptsMax)),
        .init(
            "backoff",
            tag: 6,
            .durations(\.backoff, .zero...ConsumerLimits.delayMax, count: 0...ConsumerLimits.backoffStepsMax)
        ),
        .init("maxLeased", tag: 7, .number(\.maxLeased, 1...ConsumerLimits.openMax)),
        .init("maxLeasedPerGroup", tag: 17, .optionalNumber(\.maxLeasedPerGroup, 1...ConsumerLimits.openMax)),
        .init("ordered", tag: 8, .flag(\.ordered)),
        .init("maxBatchPerGroup", tag: 30, .optionalNumber(\.maxBatchPerGroup, 2...ConsumerLimits.batchMax)),
        .init("delay", tag: 31, .optionalDuration(\.delay, .zero...ConsumerLimits.leaseMax)),
        .init("collapse", tag: 33, .flag(\.collapse, showsFalse: false)),
        .init("rate", tag: 34, .rate(\.rate)),
        .init("ratePerGroup", tag: 35, .rate(\.ratePerGroup)),
        .init("keep", tag: 9, .flag(\.keep)),
        .init("removeHandled", tag: 32, .optionalDuration(\.removeHandled, .zero...ConsumerLimits.removeHandledMax)),
        .init("maxMessages", tag: 37, .optionalNumber(\.maxMessages, 1...Int(Int32.max))),
        .init("maxBytes", tag: 38, .size(\.maxBytes, 1024...Int.max)),
        .init("paused", tag: 10, .flag(\.paused)),
        .init("deadTo", tag: 12, .name(\.deadTo)),
        .init("labels", tag: 13, .labels),
        .init("push", tag: 11, .push),
    ]

    /// The values that the stored encoding omits. They are part of the format, and stay even if the defaults change.
    static let omitted: ConsumerSettings = {
        var settings = ConsumerSettings()
        settings.lease = .seconds(30)
        settings.attempts = 10
        settings.backoff = [1, 10, 60, 600, 3600].map { .seconds($0) }
        settings.maxLeased = 1000
        return settings
    }()
}
