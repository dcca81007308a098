package import HTTPClient
package import Logging
package import MessageIndex
import Messaging
import Raft
import Replica
package import Storage
import Synchronization
import Threads

/// Runs one replica in the server, and is the entry point for clients and peers.
///
/// One thread runs the `ReplicaCore` and another writes the log. Calls are queued in an inbox and never block.
package final class NodeRuntime: Sendable {
    let configuration: NodeConfiguration
    let directory: DataDirectory
    let client: HTTPClient
    let addresses = PeerDNSCache()
    let view: BackgroundIndexer?
    let scrubber: ScrubberThread
    let own: MemberIdentity
    let lifecycle = LifecycleThread()
    let copies: RepairServer
    let replyEncoder: ReplyEncoder
    let logger: Logger
    private let onFailure: @Sendable (String) -> Void
    let inbox = Inbox<ThreadInput>()
    let answers = DeferredCompletions()
    let published: PublishedStatus
    let publishedConsumers = PublishedConsumers()
    let lastConsumerCall = Atomic<UInt64>(0)
    let feed: MessageFeed
    let throttle: WriteThrottle
    let isServingBackup = Atomic(false)
    private let tlsMaintenance = TLSMaintenance()
    private let thread = WorkerThread(name: "replica")

    /// Reads messages for clients.
    package let reader: MessageReader

    /// - Parameters:
    ///   - directory: open, and used by nobody else.
    ///   - view: the index of recipients and senders; nil on a witness, which has no messages.
    ///   - client: sends the requests to peers.
    ///   - onFailure: called at most once, if the node can't go on, with the reason; the process should end.
    package init(
        configuration: NodeConfiguration,
        directory: DataDirectory,
        view: MessageIndexStore?,
        client: HTTPClient,
        logger: Logger,
        onFailure: @escaping @Sendable (String) -> Void
    ) {
        self.configuration = configuration
        self.directory = directory
        self.client = client
        self.logger = logger
        self.onFailure = onFailure
        let scrubber = ScrubberThread(directory: directory, client: client, inbox: inbox, logger: logger)
        self.scrubber = scrubber
        let feeder = view.map { view in
            BackgroundIndexer(
                log: directory.log,
                view: view,
                logger: logger,
                onCorruption: { scrubber.reportCorruption() }
            )
        }
        self.view = feeder
        let isIndexOverloaded: @Sendable () -> Bool = { feeder?.isOverloaded ?? false }
        throttle = WriteThrottle(queuedMax: configuration.heldMax, isIndexOverloaded: isIndexOverloaded) { [inbox] in
            inbox.send(.replica(.write($0)))
        }
        reader = MessageReader(
            log: directory.log,
            view: feeder,
            threadsMax: configuration.readersMax,
            waitingMax: configuration.waitingReadsMax,
            onCorruption: { scrubber.reportCorruption() }
        )
        published = PublishedStatus(
            configuration: configuration,
            kind: configuration.ownKind(in: directory),
            incarnation: directory.identity.incarnation,
            view: feeder,
            logger: logger
        )
        feed = MessageFeed(time: { [reader] in reader.now }, isCutOff: { [published] in published.status().isCutOff })
        own = directory.owner
        replyEncoder = ReplyEncoder(
            own: own,
            ownBoots: EncodedBoots(directory.recovered.boots),
            reads: configuration.settings.reads,
            isIndexOverloaded: isIndexOverloaded
        )
        copies = RepairServer(
            directory: directory,
            own: own,
            published: published,
            logger: logger,
            onCorruption: { scrubber.reportCorruption() }
        )
    }

    /// Starts the threads. A member of a cluster takes its place again; another node waits until a cluster is formed.
    package func start() {
        thread.start { [self] in run() }
        lifecycle.start(for: self, logger: logger)
        tlsMaintenance.start(for: self, logger: logger)
    }

    /// Called when the node stops listening, so that peers can't reach it any more. From then on, clients that would
    /// wait for entries this node lacks are sent to the primary.
    package func leave() {
        feed.leave()
        inbox.send(.replica(.leave))
    }

    /// Ends the threads, and closes the client for peers: some threads wait for an answer. Waiting client requests are
    /// answered `.stopping`.
    package func stop() {
        lifecycle.stop()
        client.close()
        tlsMaintenance.stop()
        throttle.stop()
        inbox.send(.stop)
        thread.join()
        scrubber.stop()
    }

    private func run() {
        // From the start on, so that nobody waits for messages at a node that never gets any.
        feed.start()
        defer { feed.stop() }
        var early = StartupInputs(published: published, heldMax: configuration.heldMax)
        let cluster: FormedCluster
        switch early.waitForCluster(inbox) {
        case .formed(let formed): cluster = formed
        case .failed(let reason): return onFailure(reason)
        case .whole, .stopped: return
        }
        scrubber.start(configuration)
        view?.start()
        defer { view?.stop() }
        while true {
            if !directory.log.corruption.lostRanges.isEmpty {
                switch early.waitForRepair(of: cluster.cluster, inbox) {
                case .whole: continue
                case .failed(let reason): return onFailure(reason)
                case .formed, .stopped: return
                }
            }
            do {
                if let failure = ReplicaLoop.run(try makeLoop(cluster), early: early.takeHeld()) { onFailure(failure) }
                return
            } catch let error as StorageError where error.isCorruption && directory.lostFrom == nil {
                // The start may read entries that nothing has read before.
                scrubber.reportCorruption()
            } catch {
                return onFailure("the replica can't start: \(error)")
            }
        }
    }

    private func makeLoop(_ formed: FormedCluster) throws -> sending ReplicaLoop {
        let shell = ServerShell(
            directory: directory,
            transport: PeerTransport(
                cluster: formed.cluster,
                sender: own,
                ownBoots: replyEncoder.ownBoots,
                client: client,
                addresses: addresses,
                configuration: configuration,
                onIndexLag: { [throttle, heartbeat = configuration.settings.heartbeatInterval] in
                    throttle.peerLags(until: Clocks.monotonic() + heartbeat * 2)
                },
                report: { [inbox] in inbox.send(.replica(.rpcCompletion($0))) }
            ),
            scrubber: scrubber,
            view: view,
            feed: feed,
            revocations: published.revocations,
            consumers: publishedConsumers,
            reader: reader,
            lifecycle: lifecycle,
            inbox: inbox,
            logger: logger
        )
        // Looks up the peers' host names now, so that they are known when there is something to send.
        for member in try directory.everyKnownMember() { _ = addresses[member.url].known }
        var settings = configuration.replica
        settings.isNewCluster = formed.isNew
        let (now, wall) = Clocks.now()
        let core = try ReplicaCore(
            settings: settings,
            cluster: formed.cluster,
            identity: own,
            directory: directory,
            lastIndexed: view?.position,
            health: published.status().health,
            shell: shell,
            now: now,
            wall: wall
        )
        if configuration.checksTokens { try published.revocations.load(from: core) }
        if formed.campaignsAtOnce { core.campaign() }
        return ReplicaLoop(core: core, shell: shell, published: published, inbox: inbox, answers: answers)
    }

    /// What this node knows about itself and its cluster. At once, from any thread.
    package var status: ReplicaStatus { published.status() }

    /// The same with measured values, which take some ten microseconds: the kernel's clock, and the disk's speed.
    package func measuredStatus() -> ReplicaStatus {
        var status = published.measuredStatus(directory: directory)
        status.problems += configuration.credentials.problems
        return status
    }
}
