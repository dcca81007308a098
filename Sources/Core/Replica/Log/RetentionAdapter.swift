import TandemBroker
import TandemRaft
import TandemRetention
import TandemStateMachine
import TandemStorage

/// Gives retention the parts of the replica that it needs.
final class RetentionAdapter: ReplicaComponent, RetentionHost {
    let context: ReplicaContext
    private let clock: ClockMonitor
    private let disk: DiskSpaceMonitor
    private let keys: KeyTracker

    init(clock: ClockMonitor, disk: DiskSpaceMonitor, keys: KeyTracker) {
        context = clock.context
        self.clock = clock
        self.disk = disk
        self.keys = keys
    }

    var now: Instant { context.now }
    var time: Timestamp { clock.time }
    var trustedTime: Timestamp? { clock.retentionTime }
    var isWitness: Bool { context.isWitness }
    var keysEvictedThrough: UInt64 { keys.writes.evictedThrough }
    var ownTicket: Ticket { ReplicaContext.ownTicket }

    func stamp() -> HybridTimestamp { clock.stamp() }

    func propose(_ proposal: Proposal) { context.step(.propose(proposal)) }

    func begin(_ update: UsageUpdate) { shell.begin(.updateUsage(update)) }

    func begin(_ run: CleaningRun) { shell.begin(.clean(run)) }

    func delaysCompaction() -> Bool { shell.delaysCompaction() }

    func beginTrim(through index: LogIndex, of state: ReplicatedState) {
        shell.begin(.trim(to: index, of: context.cluster, node.membership(at: index), state))
    }

    func measureDisk(_ broker: Broker) {
        disk.tick(keysWithoutStub: max(0, keys.writes.count - broker.directory.stubCount))
        disk.checkErasure(broker)
    }

    func warn(_ text: String, _ details: [String: String]) { shell.log(.warning, text, details) }
}
