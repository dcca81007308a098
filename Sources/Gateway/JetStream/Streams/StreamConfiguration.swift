/// The settings of a stream that the gateway relies on. Operators may change all others, such as `max_age`.
struct StreamConfiguration: Codable, Sendable {
    var name: String
    /// Records the number of partitions. A gateway with a different number would look in the wrong streams.
    var description: String?
    var subjects: [String]?
    var storage = "file"
    var retention = "limits"
    var numReplicas = 3
    var allowDirect: Bool? = true
    var noAck: Bool?
    /// The sequence number of the first message, if the stream was created with `--ids-above`.
    var firstSeq: UInt64?
    var subjectTransform: [String: String]?
    /// Must be unset: this limit deletes from the middle of a stream, and readers could not detect the gap.
    var maxMsgsPerSubject: Int64?
    /// Must not be `new`. Each replica decides by itself whether a message exceeds the limits, and one that replays its
    /// log decides differently. From then on, the replicas have different messages under the same sequence numbers.
    var discard: String?
    /// Lets a publisher delete a recipient's messages, so it must be unset unless schedules require it.
    var allowRollupHdrs: Bool?
    /// Nanoseconds.
    var duplicateWindow: Int64?
    /// Nanoseconds.
    var maxAge: Int64?
    var maxBytes: Int64?
    var maxMsgs: Int64?
    var maxMsgSize: Int?
    var allowAtomic: Bool?
    var allowMsgSchedules: Bool?
    var allowMsgTtl: Bool?
    /// NATS adds its version to replies.
    var metadata: [String: String]?

    /// NATS counts nanoseconds in 64 bits, which a much later expiry would overflow.
    private static let lifetimeMax: Duration = .seconds(100 * 365 * 86400)

    /// Losing a record is safe, so the limits need not fit every load.
    static var attempts: Self {
        var config = Self(Partition(number: 0), of: 1)
        config.name = AttemptLog.stream
        config.description = "Tandem: the redeliveries, releases and last attempts of jobs"
        config.subjects = [AttemptLog.subjectPrefix + ">"]
        config.maxMsgsPerSubject = 1
        config.maxMsgs = 1_000_000
        config.maxAge = Duration.seconds(30 * 86400).wholeNanoseconds
        return config
    }

    /// The stream has never had a message up to this sequence number.
    var unusedThrough: UInt64 { max(firstSeq ?? 1, 1) - 1 }
    /// Whether NATS deletes the oldest messages by itself.
    var hasLimits: Bool { [maxAge, maxBytes, maxMsgs].contains { $0 ?? 0 > 0 } }
    var keyWindow: Duration { duplicateWindow.map(Duration.nanoseconds) ?? .seconds(120) }
    var hasBatchesAndSchedules: Bool { allowAtomic == true && allowMsgSchedules == true }
    var isUpgraded: Bool { hasBatchesAndSchedules && allowMsgTtl == true }
    /// The version of the server that sent these settings; nil if it is too old to tell.
    var serverVersion: String? { metadata?["_nats.ver"] }

    init(_ partition: Partition, of count: Int) {
        name = partition.stream
        description = "Tandem partition \(partition.number) of \(count)"
        subjects = [partition.subjects]
    }

    /// When NATS may delete a message; nil if it can't, or if the stream's limits do that.
    func lifetime(ofMessageExpiringIn time: Duration) -> Duration? {
        guard allowMsgTtl == true, !hasLimits, time <= Self.lifetimeMax else { return nil }
        // The response to a retry needs the original, so it stays for as long as its key.
        return max(time, keyWindow)
    }

    func check(against wanted: Self) throws(SetupError) {
        try ServerVersions.requireSupported(by: self)
        if description != wanted.description {
            guard let count = description?.wholeMatch(of: /Tandem partition \d+ of (\d+)/)?.1 else {
                throw SetupError(
                    "the stream \(name) was not created by a gateway: use another NATS account, or restore its "
                        + "description, \"\(wanted.description ?? "")\""
                )
            }
            throw SetupError(
                "the stream \(name) is one of \(count) partitions, which can't change: use --partitions \(count)"
            )
        }
        // Other settings could lose messages, hide them from gateways, or delete some where readers see no gap.
        let rules: [(isMet: Bool, setting: String)] = [
            (subjects == wanted.subjects, "the subject \(wanted.subjects?.first ?? "")"),
            (storage == "file", "file storage"),
            (retention == "limits", "the retention policy limits"), (numReplicas >= 3, "at least 3 replicas"),
            (allowDirect == true, "allow_direct"), (noAck != true, "acknowledgements"),
            ((maxMsgsPerSubject ?? 0) <= 0, "no max_msgs_per_subject"),
            (allowRollupHdrs != true || allowMsgSchedules == true, "no allow_rollup_hdrs"),
            (discard != "new", "discard: old, because discard: new makes its replicas diverge"),
            (subjectTransform == nil, "no subject_transform"),
        ]
        guard let broken = rules.first(where: { !$0.isMet }) else { return }
        throw SetupError("the stream \(name) must have \(broken.setting): change it with the NATS tools")
    }
}
