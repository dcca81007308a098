import Synchronization
import TandemBroker
import TandemConsumers
import TandemSharedAPI
import TandemThreads

/// Finds, stores and removes the NATS consumers.
///
/// A consumer's name does not determine its stream, so a first lookup may ask all streams. Results are cached briefly.
final class QueueDirectory: Sendable {
    private struct Entry {
        /// Shared by the requests that arrive before it expires.
        let lookup: Task<Result<Queue?, Problem>, Never>
        let expiry: MonotonicInstant
    }

    private struct Reply: Decodable {
        let error: APIReply.Failure?
        let success: Bool?
        let total: Int?
        let consumers: [ConsumerInfo]?
        /// The consumers of a list whose leaders did not respond.
        let missing: [String]?
    }

    private struct Creation: Encodable {
        let streamName: String
        let config: ConsumerConfiguration
        let action: String
    }

    /// How long other gateways may still use a consumer's previous settings.
    private static let cacheTime: Duration = .seconds(1)
    private static let cachedMax: Int = 10_000
    private static let consumerNotFound: Int = 10014
    private static let clusterUnavailable: Int = 10008
    private static let tooManyConsumers: Int = 10026
    /// The consumer was created or removed by a concurrent request.
    private static let conflicts: [Int] = [10148, 10149]

    private let log: JetStreamLog
    private let entries = Mutex([ExactText: Entry]())
    private let locations = Mutex([ExactText: Partition]())

    init(log: JetStreamLog) { self.log = log }

    /// The consumer as it was within the last second.
    func recent(_ name: ExactText) async throws(Problem) -> Queue? {
        let (entry, isShared) = entries.withLock { entries in
            let now = MonotonicInstant.now
            if let entry = entries[name], now < entry.expiry { return (entry, true) }
            if entries.count >= Self.cachedMax { entries.removeAll() }
            let lookup = Task { () -> Result<Queue?, Problem> in
                do throws(Problem) { return .success(try await current(name)) } catch { return .failure(error) }
            }
            let entry = Entry(lookup: lookup, expiry: now + Self.cacheTime)
            entries[name] = entry
            return (entry, false)
        }
        let result = await entry.lookup.value
        if case .success(let queue?) = result { return queue }
        forget(name)
        // A shared lookup may have begun before the consumer was created.
        if isShared, case .success = result { return try await current(name) }
        return try result.get()
    }

    func forget(_ name: ExactText) { entries.withLock { $0[name] = nil } }

    func current(_ name: ExactText) async throws(Problem) -> Queue? {
        // Most consumers are named after their recipient.
        let likely = locations.withLock { $0[name] } ?? Mailbox(of: name.text, partitions: log.streams.count).partition
        if let queue = try await find(name, in: likely) { return queue }
        let queue = try await find(name, outside: likely)
        locations.withLock { locations in
            if locations.count >= Self.cachedMax { locations.removeAll() }
            locations[name] = queue?.mailbox.partition
        }
        return queue
    }

    private func find(_ name: ExactText, outside excluded: Partition) async throws(Problem) -> Queue? {
        let found = try await inEachPartition { [self] partition throws(Problem) in
            partition == excluded ? [] : try await find(name, in: partition).map { [$0] } ?? []
        }
        return found.min { $0.mailbox.partition.number < $1.mailbox.partition.number }
    }

    func find(_ name: ExactText, in partition: Partition) async throws(Problem) -> Queue? {
        try await stored(name, in: partition).flatMap { $0.isRemoved ? nil : $0 }
    }

    func findRemoved(_ name: ExactText, in partition: Partition) async throws(Problem) -> Queue? {
        try await stored(name, in: partition).flatMap { $0.isRemoved ? $0 : nil }
    }

    private func stored(_ name: ExactText, in partition: Partition) async throws(Problem) -> Queue? {
        let address = Queue.address(of: name, in: partition)
        let info: ConsumerInfo? = try await call("INFO.\(address)") { reply, data in
            if reply.error?.errCode == Self.consumerNotFound { return .some(nil) }
            // Without a leader, a replica responds with empty counters.
            guard let info = ConsumerInfo(apiJSON: data), info.cluster?.leader != nil else { return nil }
            return info
        }
        guard let info else { return nil }
        guard let queue = Queue(info, partitions: log.streams.count) else {
            let detail =
                "The NATS consumer \(address) lacks a gateway's description. Restore it, or delete the consumer."
            throw Problem(.engineUnavailable, detail)
        }
        return queue
    }

    /// All consumers, sorted by name.
    func all() async throws(Problem) -> [Queue] {
        let queues = try await inEachPartition { [self] partition throws(Problem) in
            try await consumers(in: partition).existing.compactMap { Queue($0, partitions: log.streams.count) }
        }
        return queues.sorted { $0.name < $1.name }
    }

    /// The NATS consumers of a stream. The existing ones include those of other applications.
    func consumers(in partition: Partition) async throws(Problem) -> (existing: [ConsumerInfo], removed: [Queue]) {
        let infos = try await list(partition)
        let removed = infos.filter(\.config.isRemoved).compactMap { Queue($0, partitions: log.streams.count) }
        return (infos.filter { !$0.config.isRemoved }, removed)
    }

    private func list(_ partition: Partition) async throws(Problem) -> [ConsumerInfo] {
        var infos: [ConsumerInfo] = []
        while true {
            // Pages overlap, because a removal between two pages would hide another consumer.
            let body: [UInt8] = .object { $0.add("offset", max(infos.count - 1, 0)) }
            let page = try await call("LIST.\(partition.stream)", body) { reply, _ in
                reply.error == nil && (reply.missing ?? []).isEmpty ? reply : nil
            }
            let found = page.consumers ?? []
            if let last = infos.popLast(), last.name != found.first?.name {
                throw Problem(.engineUnavailable, "Consumers were created or removed during the list. Retry.")
            }
            infos += found
            guard found.count > 1, infos.count < (page.total ?? 0) else { return infos }
        }
    }

    /// Creates a queue.
    ///
    /// - Parameter isRestored: whether it reuses the NATS consumer of a removed queue.
    func create(_ config: ConsumerConfiguration, as name: ExactText, in partition: Partition, isRestored: Bool)
        async throws(Problem) -> Queue
    {
        let queue: Queue
        do throws(Problem) {
            queue = try await store(config, as: name, in: partition, isNew: !isRestored)
        } catch {
            // A removed queue must not use up `max_consumers`.
            guard error.type == .stateFull, let oldest = try await oldestRemoved(in: partition) else { throw error }
            try await delete(oldest)
            queue = try await store(config, as: name, in: partition, isNew: !isRestored)
        }
        // NATS keeps names unique only within a stream. Of two concurrent creations, at least one sees the other.
        let rival: Queue?
        do { rival = try await find(name, outside: partition) } catch { throw Self.unconfirmed }
        guard rival != nil else { return queue }
        try await remove(queue)
        throw Problem(.consumerDiffers, "The consumer was created for another recipient at the same time. Check it.")
    }

    private func oldestRemoved(in partition: Partition) async throws(Problem) -> Queue? {
        try await consumers(in: partition).removed.min { $0.info.created < $1.info.created }
    }

    func update(_ queue: Queue, to config: ConsumerConfiguration) async throws(Problem) -> Queue {
        try await store(config, as: queue.name, in: queue.mailbox.partition, isNew: false)
    }

    private func store(_ config: ConsumerConfiguration, as name: ExactText, in partition: Partition, isNew: Bool)
        async throws(Problem) -> Queue
    {
        defer { forget(name) }
        let creation = Creation(streamName: partition.stream, config: config, action: isNew ? "create" : "update")
        guard let body = try? creation.apiJSON() else { preconditionFailure("the settings are plain values") }
        let operation = "DURABLE.CREATE.\(Queue.address(of: name, in: partition))"
        return try await call(operation, body, isChange: true) { [log] reply, data throws(Problem) in
            if let error = reply.error, error.errCode != Self.clusterUnavailable { throw Self.problem(for: error) }
            return ConsumerInfo(apiJSON: data).flatMap { Queue($0, partitions: log.streams.count) }
        }
    }

    /// Removes a queue. If it has `removeHandled`, its NATS consumer stays, because only that knows the handled jobs.
    func remove(_ queue: Queue) async throws(Problem) {
        let hasDelivered = (queue.info.delivered.consumerSeq ?? 0) > 0
        guard queue.settings.removeHandled != nil, hasDelivered else { return try await delete(queue) }
        _ = try await update(queue, to: queue.info.config.markedAsRemoved)
    }

    /// Deletes the NATS consumer.
    func delete(_ queue: Queue) async throws(Problem) {
        defer { forget(queue.name) }
        _ = try await call("DELETE.\(queue.address)", isChange: true) { reply, _ in
            reply.success == true || reply.error?.errCode == Self.consumerNotFound ? true : nil
        }
    }

    private static let unconfirmed = Problem(.timedOut, "NATS did not confirm the change. Repeat the request.")

    private static func problem(for error: APIReply.Failure) -> Problem {
        let (code, reason) = (error.errCode ?? 0, error.description ?? "no reason")
        if conflicts.contains(code) {
            return Problem(.engineUnavailable, "Another request has created or removed the consumer. Retry.")
        }
        if code == tooManyConsumers {
            return Problem(.stateFull, "NATS rejected the consumer: \(reason). Remove one, or raise max_consumers.")
        }
        return Problem(.engineUnavailable, "NATS rejected the consumer: \(reason). Check its servers and limits.")
    }

    /// Calls the consumer API until `parse` accepts a reply.
    private func call<Value>(
        _ operation: String,
        _ body: [UInt8] = [],
        isChange: Bool = false,
        parse: (Reply, [UInt8]) throws(Problem) -> Value?
    ) async throws(Problem) -> Value {
        let begun = MonotonicInstant.now
        var refusal: Problem?
        while true {
            let deadline = isChange ? begun + log.requestTimeout : .now + StreamReader.replyTimeout
            switch await log.client.data(from: "$JS.API.CONSUMER.\(operation)", body, until: deadline) {
            case .success(let data):
                guard let reply = Reply(apiJSON: data) else { break }
                if let value = try parse(reply, data) { return value }
                refusal = reply.error?.description.map {
                    Problem(.engineUnavailable, "NATS rejected CONSUMER.\(operation): \($0). Retry, or check /status.")
                }
            case .failure(.overloaded): throw .tooManyNATSRequests
            case .failure(.noReply) where isChange: throw Self.unconfirmed
            case .failure: break
            }
            guard .now < begun + log.hold else { throw refusal ?? log.consumerUnavailability }
            await NATSClient.pause()
        }
    }

    private func inEachPartition(_ body: @escaping @Sendable (Partition) async throws(Problem) -> [Queue])
        async throws(Problem) -> [Queue]
    {
        try await log.streams.map(\.partition).concurrentMap(body).flatMap { $0 }
    }
}

extension JetStreamLog {
    var consumerUnavailability: Problem {
        let detail =
            "A NATS consumer has no leader, or does not respond. Retry, or check the NATS servers and permissions."
        return Problem(.engineUnavailable, client.isConnected ? detail : client.disconnection)
    }
}

extension Array where Element: Sendable {
    /// Runs `body` for all elements at once, and waits for all. The results are in no particular order.
    func concurrentMap<Value: Sendable>(_ body: @escaping @Sendable (Element) async throws(Problem) -> Value)
        async throws(Problem) -> [Value]
    {
        let results: [Result<Value, Problem>] = await withTaskGroup(of: Result<Value, Problem>.self) { group in
            for element in self {
                group.addTask {
                    do throws(Problem) { return .success(try await body(element)) } catch { return .failure(error) }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        return try results.map { result throws(Problem) in try result.get() }
    }
}
