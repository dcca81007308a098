import TandemSecurity

/// Where gateways store a message, and how much space they allow. `tandem migrate` predicts both.
package enum GatewayLayout {
    /// Without `deadTo`, a queue's dead letters go to its name with this suffix.
    package static let deadLetterSuffix: String = ".dead"
    /// The rest of a server is for the stream of attempts, and for writes of other gateways that are not measured yet.
    package static let usablePercent: Int = 95
    /// The part of a limit from which gateways remove handled jobs early.
    package static let historyPercent: Int = 85
    /// The part of a limit that senders can fill.
    package static let senderPercent: Int = 90
    /// What NATS stores for each message besides its subject, headers and data.
    package static let recordBytes: Int = 34
    /// The most that the headers of a batch add to each of its messages.
    package static let batchHeaderBytes: Int = 96

    /// The recipient in base64url, because a subject can't contain every character.
    package static func token(of recipient: String) -> String { JWT.base64URL(Array(recipient.utf8)) }

    /// FNV-1a, like `partition()` in the subject mappings of NATS.
    package static func partition(ofToken token: String, among count: Int) -> Int {
        let hash = token.utf8.reduce(UInt32(2_166_136_261)) { ($0 ^ UInt32($1)) &* 16_777_619 }
        return Int(hash % UInt32(count))
    }

    package static func subject(ofToken token: String, in partition: Int) -> String { "tandem.\(partition).\(token)" }
}
