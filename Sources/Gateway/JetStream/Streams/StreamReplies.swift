import FoundationEssentials
import TandemBroker
import TandemCoding

/// A reply of the JetStream API, with the fields that the gateway uses.
struct APIReply: Decodable {
    struct Failure: Decodable {
        static let streamNotFound = 10059
        static let messageNotFound = 10037
        static let duplicateInProcess = 10158

        let errCode: Int?
        let description: String?
    }

    struct Message: Decodable {
        let subject: String
        let seq: UInt64
        let time: String
        let hdrs: Data?
        let data: Data?

        func header(_ name: String) -> String? {
            guard let hdrs else { return nil }
            let lines = String(decoding: hdrs, as: UTF8.self).split(separator: "\r\n")
            return lines.first { $0.hasPrefix("\(name): ") }.map { String($0.dropFirst(name.count + 2)) }
        }
    }

    let error: Failure?
    let message: Message?
    let config: StreamConfiguration?
    let created: String?
    let state: StreamInfo.State?
    let cluster: StreamInfo.Cluster?
    /// The server's time.
    let ts: String?

    init?(_ reply: NATSMessage) {
        guard let decoded = Self(apiJSON: reply.data) else { return nil }
        self = decoded
    }

    /// Nil during an election, when every replica responds with its own state.
    var info: StreamInfo? {
        guard let config, let state, let leader = cluster?.leader else { return nil }
        return StreamInfo(
            config: config,
            created: created,
            state: state,
            leader: leader,
            followers: cluster?.replicas ?? [],
            time: ts.flatMap { Timestamp(lenient: $0) } ?? .wallClock
        )
    }

    /// The result of `MSG.GET`. The outer nil means that the reply is unusable. The inner one means that NATS has no
    /// such message, or has failed to load it.
    var stored: StoredMessage?? {
        if error?.errCode == Failure.messageNotFound { return .some(nil) }
        guard let message,
            var stored = StoredMessage(sequence: message.seq, time: message.time, data: Array(message.data ?? Data()))
        else { return nil }
        stored.subject = message.subject
        stored.readHeaders(message.header)
        return stored
    }
}

struct StreamInfo: Sendable {
    struct State: Decodable, Sendable {
        let messages: UInt64
        let bytes: UInt64
        let firstSeq: UInt64
        let lastSeq: UInt64
        /// The messages that were deleted between the first and the last.
        let numDeleted: UInt64?
        let consumerCount: Int?
        /// The number of messages of each subject that the request has named.
        let subjects: [String: UInt64]?
        /// Replaces the start of the stream, if only handled jobs and delivered schedules were removed after it.
        var markedThrough: UInt64?

        /// Messages up to this sequence number were deleted, and readers may have missed them.
        var deletedThrough: UInt64 { markedThrough ?? max(firstSeq, 1) - 1 }
    }

    struct Cluster: Decodable, Sendable {
        struct Replica: Decodable, Sendable {
            let name: String
            let current: Bool
            /// The nanoseconds since the leader heard from it; 0 if it never has.
            let active: Int64?
        }

        let leader: String?
        let replicas: [Replica]?
    }

    let config: StreamConfiguration
    /// Tells the stream from an earlier one with the same name.
    let created: String?
    var state: State
    let leader: String
    let followers: [Cluster.Replica]
    /// The leader's clock.
    let time: Timestamp
    /// Whether the stream has the message that `JetStreamLog.markRemovals` stores.
    var hasRemovalMark = false

    var servers: [String] { [leader] + followers.map(\.name) }
    /// Whether the stream's limits can delete messages that a consumer has not handled.
    var deletesJobs: Bool { config.hasLimits && state.consumerCount ?? 0 > 0 }

    /// Whether a majority has followed the leader within this time. A leader that is cut off keeps responding for ten
    /// seconds, and calls its followers `current` for as long.
    func hasHeardMajority(within time: Duration) -> Bool {
        let silences = followers.compactMap(\.active).filter { $0 > 0 }
        let heard = 1 + silences.count { .nanoseconds($0) < time }
        return 2 * heard > servers.count
    }
}

extension Decodable {
    init?(apiJSON bytes: [UInt8]) {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        guard let decoded = try? decoder.decode(Self.self, from: Data(bytes)) else { return nil }
        self = decoded
    }
}

extension Encodable {
    func apiJSON() throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.keyEncodingStrategy = .convertToSnakeCase
        return Array(try encoder.encode(self))
    }
}

/// The reply to a published message. It is the most frequent one, so it avoids Foundation's decoder.
enum PublishReply {
    case stored(sequence: UInt64, isDuplicate: Bool)
    /// NATS has seen the message's key, but has stored no message with it. The earlier message is being replicated, or
    /// was rejected: NATS does not tell which.
    case keyPending
    /// Nil if the reply is not understood.
    case failed(APIReply.Failure?)

    init(_ reply: NATSMessage) {
        guard case .object(let members)? = try? JSONScanner.document(reply.data, membersMax: 8),
            !members.contains(where: { $0.name == "error" }),
            let sequence = members.first(where: { $0.name == "seq" })?.value.wholeNumber
        else {
            let error = APIReply(reply)?.error
            self = error?.errCode == APIReply.Failure.duplicateInProcess ? .keyPending : .failed(error)
            return
        }
        let isDuplicate = members.contains(.init(name: "duplicate", value: .boolean(true)))
        guard sequence > 0 else {
            self = isDuplicate ? .keyPending : .failed(nil)
            return
        }
        self = .stored(sequence: sequence, isDuplicate: isDuplicate)
    }
}

/// A message as a stream holds it.
struct StoredMessage: Sendable {
    let sequence: UInt64
    let stamp: HybridTimestamp
    let data: [UInt8]
    /// Set only in the result of `MSG.GET`.
    fileprivate(set) var subject: String?
    /// The position in its batch, counted from 1.
    private(set) var position: UInt64 = 1
    /// Set if this is a schedule, whose data NATS copies to the recipient at that time.
    private(set) var due: Timestamp?

    /// - Parameter time: RFC 3339 with up to nine decimal places. Digits beyond milliseconds become the HLC's counter.
    init?(sequence: UInt64, time: String, data: [UInt8]) {
        guard let timestamp = Timestamp(lenient: time) else { return nil }
        let digits = time.utf8.drop { $0 != UInt8(ascii: ".") }.dropFirst().prefix { (0x30...0x39).contains($0) }
        let fraction = (Array(digits) + repeatElement(0x30, count: 9))[3..<9].reduce(0) { 10 * $0 + UInt64($1 - 0x30) }
        self.init(sequence: sequence, milliseconds: timestamp.millisecondsSinceEpoch, nanoseconds: fraction, data: data)
    }

    /// - Parameter nanoseconds: the part of the time below a millisecond.
    init(sequence: UInt64, milliseconds: UInt64, nanoseconds: UInt64, data: [UInt8]) {
        let millisecond = HybridTimestamp(millisecondsSinceEpoch: milliseconds)
        stamp = HybridTimestamp(rawValue: millisecond.rawValue + (nanoseconds << 16) / 1_000_000)
        self.sequence = sequence
        self.data = data
    }

    /// Reads the reply to a direct get; nil if it has no message, or comes from a mirror.
    init?(direct reply: NATSMessage, of partition: Partition) {
        guard reply.header("Nats-Stream") == partition.stream,
            let sequence = reply.header("Nats-Sequence").flatMap({ UInt64($0) }),
            let time = reply.header("Nats-Time-Stamp")
        else { return nil }
        self.init(sequence: sequence, time: time, data: reply.data)
        readHeaders(reply.header)
    }

    fileprivate mutating func readHeaders(_ header: (String) -> String?) {
        position = header(Publication.positionHeader).flatMap { UInt64($0) } ?? 1
        due = header(Publication.scheduleHeader).flatMap { Timestamp(lenient: String($0.trimmingPrefix("@at "))) }
    }

    /// Nil if another NATS client has published something that is not a valid message.
    func message(in partition: Partition) -> Message? {
        guard let draft = plainDraft ?? deadLetter, draft.violation(contentBytesMax: .max) == nil else { return nil }
        return Message(draft, id: partition.id(of: sequence), hlc: stamp)
    }

    private var plainDraft: Draft? {
        var fields = MessageFields()
        fields.assumesUTC = true
        var json = JSONScanner(data)
        guard (try? fields.read(from: &json)) != nil, (try? json.end()) != nil else { return nil }
        return try? fields.draft()
    }

    /// The copy of a dead letter also has the field `dead`, which senders can't set.
    private var deadLetter: Draft? {
        guard case .object(let members)? = try? JSONScanner.document(data, membersMax: MessageFields.names.count + 2),
            case .object(let source)? = members.first(where: { $0.name == "dead" })?.value,
            let origin = DeadLetter(apiJSON: Array(source)),
            var draft = try? MessageFields(.object(members.filter { $0.name != "dead" })).draft()
        else { return nil }
        draft.dead = origin
        return draft
    }
}
