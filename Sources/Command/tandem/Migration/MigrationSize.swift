import TandemBroker
import TandemClient
import TandemClientCommands
import TandemSharedAPI

/// The space that the copies will use on a gateway, and the limits that they exceed.
struct MigrationSize: Sendable {
    private struct Load {
        var bytes = 0
        var messages = 0
        /// The size of the largest message as JSON.
        var largestBytes = 0
        var latestDelivery: Timestamp?
    }

    // Upper bounds for what a gateway adds to a message in NATS's headers.
    private static let headerFrameBytes: Int = 12
    private static let keyHeaderBytes: Int = 128
    private static let expiryHeaderBytes: Int = 36
    /// It includes the schedule's own subject.
    private static let scheduleHeaderBytes: Int = 120

    private let gateway: GatewayStatus
    private let now: Timestamp
    private var loads: [Load]

    init(on gateway: GatewayStatus, at now: Timestamp) {
        self.gateway = gateway
        self.now = now
        loads = gateway.partitions.map { _ in Load() }
    }

    /// Counts the messages of one request, which have one recipient.
    mutating func add(_ batch: [OutgoingMessage]) {
        let token = GatewayLayout.token(of: batch[0].recipient)
        let number = GatewayLayout.partition(ofToken: token, among: loads.count)
        let subjectBytes = GatewayLayout.subject(ofToken: token, in: number).utf8.count
        let batchBytes = batch.count > 1 ? GatewayLayout.batchHeaderBytes : 0
        var load = loads[number]
        load.messages += batch.count
        load.bytes += Self.keyHeaderBytes
        for message in batch {
            let dataBytes = Self.dataBytes(of: message)
            load.largestBytes = max(load.largestBytes, dataBytes)
            load.bytes += dataBytes + subjectBytes + batchBytes + GatewayLayout.recordBytes + Self.headerFrameBytes
            if message.expires != nil { load.bytes += Self.expiryHeaderBytes }
            if let due = message.deliver?.moment(since: now) {
                load.bytes += Self.scheduleHeaderBytes
                load.latestDelivery = max(load.latestDelivery ?? due, due)
            }
        }
        loads[number] = load
    }

    /// The size as JSON, which can be six times that of the content.
    static func dataBytes(of message: OutgoingMessage) -> Int {
        var draft = Draft(sender: message.sender, recipient: message.recipient, content: message.content)
        draft.expires = message.expires
        draft.isJSON = message.contentType != nil
        draft.attributes = message.attributes ?? [:]
        var data: [UInt8] = []
        data.append(json: draft, embeddingJSON: true)
        return data.count
    }

    private var totalBytes: Int { loads.reduce(0) { $0 + $1.bytes } }

    var summary: String {
        let largest = loads.map(\.bytes).max() ?? 0
        return "Space: \(Self.text(totalBytes)) for each replica, with up to \(Self.text(largest)) in a partition"
    }

    /// Why the copies don't fit, and the sizes that they need.
    var shortages: [String] {
        let ofStreams = zip(gateway.partitions, loads).flatMap { streamShortages(of: $0, with: $1) }
        return [partitionShortage, accountShortage].compactMap { $0 } + ofStreams
    }

    private var partitionShortage: String? {
        let overfull = zip(gateway.partitions, loads).compactMap { partition, load -> String? in
            guard let size = partition.maxBytes, load.bytes > 0 else { return nil }
            let (needed, available) = (Self.bytes(in: partition, with: load), Self.senderBytes(of: size))
            guard needed > available else { return nil }
            return "\(partition.stream) needs \(Self.text(needed)) and holds \(Self.text(available))"
        }
        guard !overfull.isEmpty else { return nil }
        return "\(overfull.joined(separator: "; ")). Raise max_file_store and --server-size to at least \(serverSize), "
            + "or add servers."
    }

    private var accountShortage: String? {
        guard let account = gateway.account else { return nil }
        let replicas = gateway.partitions.map { $0.replicas?.count ?? 1 }
        let needed = zip(loads, replicas).reduce(account.bytes) { $0 + $1.0.bytes * $1.1 }
        let available = Self.senderBytes(of: account.maxBytes)
        guard needed > available else { return nil }
        return
            "the NATS account needs \(Self.text(needed)) and holds \(Self.text(available)). Raise its max_file to at "
            + "least \(Self.option(Self.limit(for: needed)))."
    }

    private func streamShortages(of partition: GatewayStatus.Partition, with load: Load) -> [String] {
        guard let limits = partition.limits, load.messages > 0 else { return [] }
        let stream = partition.stream
        var shortages: [String] = []
        if load.largestBytes > limits.messageBytes {
            shortages.append(
                "a message for \(stream) has \(load.largestBytes) bytes, and NATS accepts \(limits.messageBytes). "
                    + "Raise max_payload or max_msg_size by at least \(load.largestBytes - limits.messageBytes)."
            )
        }
        let bytes = Self.bytes(in: partition, with: load)
        if let limit = limits.bytes, bytes > limit {
            shortages.append(
                "\(stream) would delete copies. Remove its max_bytes, or raise it to \(Self.option(bytes))."
            )
        }
        let messages = Int(clamping: partition.messages ?? 0) + load.messages
        if let limit = limits.messages, messages > limit {
            shortages.append("\(stream) would delete copies. Remove its max_msgs, or raise it above \(messages).")
        }
        let deletion = limits.ageSeconds.map { Expiry.after(.seconds($0)).moment(since: now) }
        if let deletion, let due = load.latestDelivery, due >= deletion {
            shortages.append("\(stream) would delete a message before it is due at \(due). Remove its max_age.")
        }
        return shortages
    }

    /// The size of a server with which every partition fits, if the partitions stay on their servers.
    private var serverSize: String {
        let servers = gateway.partitions.flatMap { $0.replicas ?? [] }
        let hosted = Dictionary(servers.map { ($0, 1) }, uniquingKeysWith: +)
        let sizes = zip(gateway.partitions, loads).map { partition, load -> Int in
            let shares = (partition.replicas ?? []).compactMap { hosted[$0] }.max() ?? 1
            let share = Self.limit(for: Self.bytes(in: partition, with: load))
            return share * shares * 100 / GatewayLayout.usablePercent
        }
        return Self.option(sizes.max() ?? 0)
    }

    private static func bytes(in partition: GatewayStatus.Partition, with load: Load) -> Int {
        Int(clamping: partition.bytes ?? 0) + load.bytes
    }

    private static func senderBytes(of limit: Int) -> Int { limit / 100 * GatewayLayout.senderPercent }

    /// A limit under which these bytes leave some space for senders.
    private static func limit(for bytes: Int) -> Int { bytes * 100 / GatewayLayout.historyPercent }

    private static func text(_ bytes: Int) -> String { StatusTable.bytes(UInt64(bytes)) }

    /// Rounded up, in a form that both NATS and a gateway accept.
    private static func option(_ bytes: Int) -> String { "\((bytes >> 20) + 1)MiB" }
}
