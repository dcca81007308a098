import Dispatch
import Glibc
package import Logging
import Synchronization
package import TandemBroker
package import TandemSharedAPI

/// Messages in partitioned JetStream streams. `docs/reference/gateway-behavior.md` describes the guarantees.
package final class JetStreamLog: ExternalEngine {
    package static let partitionsMax = Partition.countMax
    private static let statusInterval = DispatchTimeInterval.seconds(2)

    let client: NATSClient
    let streams: [StreamReader]
    let scanner: MailboxScanner
    let feeds: MailboxFeeds
    let space: StorageSpace
    let blockers = RemovalBlockers()
    /// The start of each stream when its removal mark was last seen. A purge of the stream changes it.
    let markedStarts = Mutex([Partition: UInt64]())
    let hold: Duration
    let requestTimeout: Duration
    let logger: Logger
    /// Set once the process is about to stop.
    let isLeaving = Atomic(false)
    private let isAttemptStreamMissing = Atomic(false)
    /// Why the streams can't be used yet; nil once all have been checked.
    private let setupProblem = Mutex<String?>("The gateway is checking its streams. Retry shortly.")

    /// - Parameters:
    ///   - hold: how long a request waits for a connection or for a stream's leader.
    ///   - requestTimeout: how long a write waits for its outcome.
    package init(settings: NATSSettings, partitions: Int, hold: Duration, requestTimeout: Duration, logger: Logger) {
        let client = NATSClient(settings: settings, logger: logger)
        self.client = client
        self.hold = hold
        self.requestTimeout = requestTimeout
        self.logger = logger
        let largeReplies = LargeReplyLimit(reclaims: true)
        streams = (0..<partitions).map {
            StreamReader(Partition(number: $0), of: partitions, client: client, largeReplies: largeReplies, hold: hold)
        }
        space = StorageSpace(client: client, partitions: streams.map(\.partition), serverBytes: settings.serverBytes)
        scanner = MailboxScanner(logger: logger)
        feeds = MailboxFeeds(client: client, streams: streams, scanner: scanner)
    }

    /// Connects and sets up the streams in the background.
    ///
    /// - Parameters:
    ///   - upgradingStreams: enables batches and schedules in existing streams.
    ///   - idsAbove: the streams must assign only greater ids.
    ///   - completion: called once the streams are ready, and for each error that retrying can't resolve.
    package func start(upgradingStreams: Bool, idsAbove: UInt64?, completion: @escaping @Sendable (SetupError?) -> Void)
    {
        let connectionChanged: @Sendable () -> Void = { [self] in feeds.checkAll() }
        client.start(observer: NATSClient.Observer(connectionChanged: connectionChanged, fail: completion))
        let count = streams.count
        StreamSetup(client: client, partitions: count, upgrades: upgradingStreams, idsAbove: idsAbove, logger: logger) {
            [self] progress in
            switch progress {
            case .waiting(let reason):
                let isNew = setupProblem.withLock { exchange(&$0, with: reason) != reason }
                if isNew { logger.warning("\(reason)") }
            case .failed(let error): completion(error)
            case .done(let hasAttemptStream):
                isAttemptStreamMissing.store(!hasAttemptStream, ordering: .releasing)
                refreshStatus { [self] in
                    setupProblem.withLock { $0 = nil }
                    QueueCleaner.start(for: self)
                    completion(nil)
                }
            }
        }.run()
    }

    /// Ends all long polls and streams, because the process is about to stop.
    package func leave() {
        isLeaving.store(true, ordering: .releasing)
        feeds.leave()
    }

    /// - Parameter logged: the risks of the previous round, which are not logged again.
    private func refreshStatus(round: Int = 0, logged: [String] = [], then done: @escaping @Sendable () -> Void = {}) {
        let requests = DispatchGroup()
        requests.enter()
        space.beginMeasurement { requests.leave() }
        for stream in streams {
            requests.enter()
            stream.info { _ in requests.leave() }
        }
        requests.notify(queue: .global()) { [self] in
            space.endMeasurement(streams: streams.map(\.latestInfo))
            done()
            for stream in streams where stream.knownInfo != nil { renewMark(in: stream) }
            // The streams take turns, because a comparison transfers two messages of any size.
            for stream in streams where stream.partition.number == round % streams.count || stream.divergence != nil {
                stream.compareReplicas()
            }
            let risks = streams.compactMap { $0.fault ?? $0.divergence } + spaceProblems + warnings
            for risk in risks where !logged.contains(risk) { logger.warning("\(risk)") }
            DispatchQueue.global().asyncAfter(deadline: .now() + Self.statusInterval) { [self] in
                refreshStatus(round: round + 1, logged: risks)
            }
        }
    }

    var hasAttemptStream: Bool { !isAttemptStreamMissing.load(ordering: .acquiring) }

    private var spaceProblems: [String] { space.problems + blockingJobs(in: streams.filter(isFull)) }

    private func isFull(_ stream: StreamReader) -> Bool { space.isFull(stream.partition) }

    private func blockingJobs(in streams: [StreamReader]) -> [String] {
        // The cleaner does not visit a stream without consumers, so its last result may be outdated.
        let checked = streams.filter { space.needsCleanup($0.partition) && $0.knownInfo?.state.consumerCount ?? 0 > 0 }
        return checked.flatMap { blockers.explanations(in: $0.partition) }
    }

    private var warnings: [String] {
        let infos = streams.compactMap(\.knownInfo)
        let keepsExpired = infos.contains { $0.config.allowMsgTtl != true }
        let limited = infos.filter(\.deletesJobs).map(\.config.name).joined(separator: ", ")
        let limitWarning =
            "The limits of \(limited) delete unhandled jobs, even with keep. Remove max_age, max_bytes and max_msgs."
        let setup: [String?] = [
            hasAttemptStream ? nil : AttemptLog.missingStreamWarning,
            limited.isEmpty ? nil : limitWarning,
            keepsExpired ? "Expired messages keep their space. Start one gateway with --upgrade-streams." : nil,
        ]
        let general: [String] = ServerVersions.warnings(infos) + setup.compactMap { $0 } + space.warnings
        return general + blockingJobs(in: streams.filter { !isFull($0) })
            + infos.filter { ($0.state.numDeleted ?? 0) > 0 && !$0.hasRemovalMark }.map {
                "Messages were deleted from the middle of \($0.config.name). Readers skip them without a gap report."
            }
    }

    /// Why requests can't be served yet. Until the check has passed, a stream may have the wrong partition count.
    var unusability: String? { setupProblem.withLock { $0 }.map { client.isConnected ? $0 : client.disconnection } }

    package var time: Timestamp { .wallClock }

    package var status: EngineStatus {
        let isConnected = client.isConnected
        let partitions = streams.map { stream in
            var partition = GatewayStatus.Partition(stream: stream.partition.stream)
            guard isConnected, let info = stream.knownInfo else { return partition }
            partition.available = true
            partition.leader = info.leader
            (partition.messages, partition.bytes) = (info.state.messages, info.state.bytes)
            partition.idsAbove = stream.partition.id(of: info.config.unusedThrough)
            partition.keyWindowSeconds = info.config.keyWindow.components.seconds
            partition.batches = info.config.allowAtomic == true
            partition.schedules = info.config.allowMsgSchedules == true
            partition.replicas = info.servers.sorted()
            partition.maxBytes = space.size(of: stream.partition)
            partition.filling = space.isFilling(stream.partition)
            partition.full = space.isFull(stream.partition)
            partition.deletesJobs = info.deletesJobs
            partition.limits = limits(of: info.config, in: stream.partition)
            partition.lagging = info.followers.filter { !$0.current }.map(\.name).sorted()
            return partition
        }
        // `/readyz` needs no token, so these texts contain no addresses.
        let unreachable = "NATS is unreachable. Check the servers and --nats."
        let unusable =
            streams.lazy.compactMap(\.fault).first
            ?? "No stream has a leader. Check the NATS servers and their storage."
        let isServing = partitions.contains(where: \.available)
        let unreadiness = isConnected ? unusability ?? (isServing ? nil : unusable) : unreachable
        return EngineStatus(
            isConnected: isConnected,
            unreadiness: unreadiness,
            isFull: streams.allSatisfy(isFull),
            partitions: partitions,
            account: space.accountStatus,
            problems: unreadiness.map { [$0] } ?? spaceProblems + zip(streams, partitions).compactMap(Self.problem),
            warnings: warnings
        )
    }

    private func limits(of config: StreamConfiguration, in partition: Partition) -> GatewayStatus.StreamLimits {
        func limit(_ setting: Int64?) -> Int? { setting.flatMap { $0 > 0 ? Int($0) : nil } }
        return GatewayStatus.StreamLimits(
            messageBytes: max(bytesMax(in: partition) - Publication.reservedBytes, 0),
            bytes: limit(config.maxBytes),
            messages: limit(config.maxMsgs),
            ageSeconds: limit(config.maxAge).map { $0 / 1_000_000_000 }
        )
    }

    private static func problem(of stream: StreamReader, _ partition: GatewayStatus.Partition) -> String? {
        if let risk = stream.fault ?? stream.divergence { return risk }
        guard partition.available else {
            return "The stream \(partition.stream) has no leader, or was deleted. Check its servers and their storage."
        }
        guard let lagging = partition.lagging, !lagging.isEmpty else { return nil }
        return "Replicas of \(partition.stream) are offline or behind. Check \(lagging.joined(separator: ", "))."
    }
}

extension Timestamp {
    static var wallClock: Timestamp {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Timestamp(millisecondsSinceEpoch: UInt64(max(0, time.tv_sec * 1000 + time.tv_nsec / 1_000_000)))
    }
}
