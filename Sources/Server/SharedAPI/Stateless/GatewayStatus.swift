/// The response to `GET /status` of a gateway.
package struct GatewayStatus: Codable, Sendable {
    package struct Partition: Codable, Sendable {
        package let stream: String
        /// Whether the engine's leader responds, and the stream is safe to use. If not, the other fields are nil.
        package var available = false
        package var messages: UInt64?
        package var bytes: UInt64?
        /// Its share of its servers; nil without `--server-size`.
        package var maxBytes: Int?
        /// Whether handled jobs are removed early.
        package var filling: Bool?
        /// Whether it refuses senders.
        package var full: Bool?
        /// Whether it has consumers, and limits that delete their unhandled jobs.
        package var deletesJobs: Bool?
        package var limits: StreamLimits?
        /// It has assigned only greater ids, and reports a gap to a reader with a lower one.
        package var idsAbove: UInt64?
        package var keyWindowSeconds: Int64?
        /// Whether it accepts batches.
        package var batches: Bool?
        /// Whether it accepts `deliver`.
        package var schedules: Bool?
        package var leader: String?
        package var replicas: [String]?
        package var lagging: [String]?

        package init(stream: String) { self.stream = stream }

        /// A leader of NATS keeps responding for a while after it has lost its majority.
        var hasQuorum: Bool { available && 2 * (lagging?.count ?? 0) < replicas?.count ?? 1 }
    }

    package struct StreamLimits: Codable, Sendable {
        /// The size of the largest message that fits, as JSON.
        package let messageBytes: Int
        /// The limits beyond which NATS deletes the oldest messages.
        package let bytes: Int?
        package let messages: Int?
        package let ageSeconds: Int?

        package init(messageBytes: Int, bytes: Int?, messages: Int?, ageSeconds: Int?) {
            self.messageBytes = messageBytes
            self.bytes = bytes
            self.messages = messages
            self.ageSeconds = ageSeconds
        }
    }

    /// The storage of the NATS account. Both sizes count every replica.
    package struct Account: Codable, Sendable {
        package let bytes: Int
        package let maxBytes: Int

        package init(bytes: Int, maxBytes: Int) {
            self.bytes = bytes
            self.maxBytes = maxBytes
        }
    }

    /// The fields of the `HealthVerdict`, which a gateway encodes separately.
    package var health: String?
    package var summary: String?
    let engine: String
    package let version: String
    package let uptimeSeconds: UInt64
    package let connected: Bool
    package let partitions: [Partition]
    /// Nil unless the account has a limit.
    package let account: Account?
    package let problems: [String]
    /// Risks that don't affect requests now.
    package let warnings: [String]?
}
