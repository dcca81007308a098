import TandemSharedAPI

/// One of the streams that hold the messages.
struct Partition: Hashable, Sendable {
    /// The maximum number of partitions. A message's id is `sequence * countMax + partition`.
    static let countMax = 256

    let number: Int

    init(number: Int) { self.number = number }

    init(holding id: UInt64) { number = Int(id % UInt64(Self.countMax)) }

    var stream: String { "TANDEM_\(number)" }
    var subjects: String { "tandem.\(number).*" }
    /// The subject of a read that any replica or mirror may answer.
    var directGet: String { "$JS.API.DIRECT.GET.\(stream)" }

    /// A subject in the stream that belongs to no recipient, because base64url has no `@`.
    func ownSubject(_ name: String) -> String { "tandem.\(number).@\(name)" }

    /// The subject of the message that `JetStreamLog.markRemovals` stores.
    var removalMark: String { ownSubject("removals") }

    /// The id of a sequence number. Sequence number 0, which precedes the first message, has the id 0.
    func id(of sequence: UInt64) -> UInt64 { sequence == 0 ? 0 : sequence * UInt64(Self.countMax) + UInt64(number) }

    /// The first sequence number of a stream in which every id, and the position before the first, is at least `id`.
    static func firstSequence(above id: UInt64) -> UInt64 { id / UInt64(countMax) + 2 }

    /// The last sequence number whose id is at most `id`, which may be of any partition.
    func sequence(through id: UInt64) -> UInt64 { id < number ? 0 : (id - UInt64(number)) / UInt64(Self.countMax) }
}

/// Where the messages of one recipient are.
struct Mailbox: Hashable, Sendable {
    let partition: Partition
    private let token: String

    init(of recipient: String, partitions: Int) {
        token = GatewayLayout.token(of: recipient)
        partition = Partition(number: GatewayLayout.partition(ofToken: token, among: partitions))
    }

    var subject: String { GatewayLayout.subject(ofToken: token, in: partition.number) }
    /// Where a gateway announces the sequence number of each message that it has stored.
    var announcements: String { "tandem.stored.\(token)" }
}
