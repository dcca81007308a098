import Logging
import Synchronization
import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemRaft
import TandemReplica
import TandemRetention

/// The production `ReplicaShell`: connects a replica to the disk, the network and the message readers.
final class ServerShell: ReplicaShell, ReplicaReporter {
    private let node: NodeRuntime
    private let writer: LogWriterThread
    private let transport: PeerTransport
    /// A separate queue, so that lagging peers don't wait behind slower disk work.
    private let entriesQueue = WorkerQueue(name: "catch-up")
    private let startsQueue = WorkerQueue(name: "start-notes")
    private let maintenanceQueue = WorkerQueue(name: "chores")
    /// A separate queue, because writes under a quota can wait for it.
    private let usageQueue = WorkerQueue(name: "usage")

    var compactionPace = CompactionPace()

    private var queues: [WorkerQueue] { [entriesQueue, startsQueue, maintenanceQueue, usageQueue] }

    init(_ node: NodeRuntime, cluster: ClusterID) {
        self.node = node
        transport = PeerTransport(node, cluster: cluster)
        writer = LogWriterThread(inbox: node.inbox, logger: node.logger)
    }

    var reader: MessageReader { node.reader }
    var throttle: WriteThrottle { node.throttle }
    var inbox: Inbox<ThreadInput> { node.inbox }
    var logger: Logger { node.logger }
    var appendRefusals: [NodeID: AppendRefusal] { transport.appendRefusals }

    func start() {
        writer.start(in: node.directory, monitor: node.published.disk)
        for queue in queues { queue.start() }
    }

    /// A function that waits for the work in progress. It is not called after a failure, because the disk may hang.
    var finish: @Sendable () -> Void {
        { [queues, writer] in
            for queue in queues { queue.stop() }
            writer.stop()
        }
    }

    func send(_ message: OutboundRPC) { transport.send(message) }

    func write(_ persist: Persist) { writer.write(persist) }

    func begin(_ work: DiskWork) {
        let run: @Sendable () -> Void = { [directory = node.directory, scrubber = node.scrubber, reader, inbox] in
            let search = IndexedSearch(reader: reader)
            let outcome = work.run(in: directory, search: search, reportCorruption: scrubber.reportCorruption)
            inbox.send(.replica(.diskWork(outcome)))
        }
        switch work {
        case .readEntries, .readBase, .findKeys: entriesQueue.async(run)
        case .persistBoot: startsQueue.async(run)
        case .updateUsage: usageQueue.async(run)
        case .readKeys, .clean, .trim, .trimFullLog, .reserveSpace, .skipIDs: maintenanceQueue.async(run)
        }
    }

    func delaysCompaction() -> Bool {
        guard let indexer = node.indexer, let lag = indexer.lag else { return false }
        if lag.bytes > CompactionPace.batchBytes { indexer.requestBatch() }
        return compactionPace.waits(for: lag, at: Clocks.monotonic())
    }

    func reportWithdrawn(_ leases: [WithdrawnLeases], to primary: Primary) { node.reportWithdrawn(leases, to: primary) }

    func reportCorruption() { node.scrubber.reportCorruption() }

    func ask(whoIsAt url: String) { node.lifecycle.queue.send { $0.lifecycle.ask(whoIsAt: url) } }

    // MARK: Readers

    var wantsMessages: Bool { node.feed.isWanted }

    /// Disconnects subscribers, so that they resume with the ids of the new epoch.
    func restartStreams() { node.feed.cutOff() }

    func hide(_ deleted: IDSet) { reader.hide(deleted) }
    func hide(beyond limits: RuleLimits?) { reader.hide(beyond: limits) }

    func publish(gaps: RecipientGaps?) { reader.publish(gaps: gaps) }
    func enforce(_ list: RevocationList) { node.published.revocations.publish(list) }

    func publish(_ snapshot: ConsumerSnapshot) {
        let previous = node.publishedConsumers.withLock { exchange(&$0, with: snapshot) }
        let hasFilterChanged = previous.state.filterVersion.number != snapshot.state.filterVersion.number
        if hasFilterChanged { node.feed.announceFilterChange() }
    }

    func readCandidates(_ read: CandidateRead, token: UInt64) {
        reader.candidates(read) { [inbox, logger] result in
            if case .failure(.storage(let reason)) = result {
                logger.error("can't read messages for a consumer", metadata: ["reason": "\(reason)"])
            }
            let input: ConsumerInput =
                switch result {
                case .success(let candidates): .candidates(token: token, candidates)
                case .failure(.repairing): .readFailed(token: token, .repairing)
                case .failure: .readFailed(token: token, .overloaded)
                }
            inbox.send(.replica(.consumers(input)))
        }
    }

    func offer(_ applied: [Entry]) { node.indexer?.offered.append(applied) }

    func advance(to index: UInt64, _ messages: [Message]?) {
        reader.advance(to: index)
        node.feed.advance(to: index, messages)
        node.indexer?.advance(to: LogIndex(index))
    }

    func publish(_ contents: LogContents, releasing entry: LogIndex) {
        reader.publish(contents)
        node.indexer?.forget(through: entry)
    }

    var isClockSynchronized: Bool { KernelClock.read()?.isSynchronized ?? false }

    func setTime(_ microseconds: Int64, at now: Instant) { reader.time.set(microseconds, at: now) }
}
