import TandemFormat
import TandemRaft
import TandemReplica
import TandemSimulatedDisk
import TandemStorage

/// One machine: its disk and clocks, which outlive its processes, and the running process, if there is one.
final class Machine {
    let number: Int
    /// The name that faults use for this machine.
    let name: NodeID
    /// The name of its node. A joining node may take over the name of a removed one.
    var id: NodeID
    /// The requested kind of its node. A witness never changes its kind.
    var kind: Membership.Member.Kind
    /// Whether the machine is in the bootstrap membership.
    let isInitialMember: Bool
    var incarnation: Incarnation
    /// The machine's current address, and the number of times that the address has changed.
    var address: String
    var moves = 0
    var hasMoved: Bool { address != "http://\(name)" }
    /// The peer addresses in the process's command-line flags.
    var flags: [NodeID: String] = [:]
    /// The latest format that its installed release reads.
    var reads = Format.latest
    /// Whether the machine only runs copies of other machines' directories.
    let isForCopies: Bool
    let clock: MachineClock
    var disk: FaultyDisk
    /// The size of the disk; nil if it has no limit.
    let diskBytes: Int?
    /// The number of processes that the machine has started.
    var boot = 0
    var process: SimulatedProcess?
    var replica: SimulatedReplica?
    /// The log scrubber, which exists while the process belongs to a cluster.
    var scrubber: SimulatedScrubber?
    /// When a bit of its log last flipped; nil while the whole log is known to be good.
    var corruptAt: Instant?
    /// For each segment, the number of bytes that a later batch confirms as completely written.
    var vouched: [String: Int] = [:]
    /// The `--join` flags of its process.
    var joining: JoinRequest?
    /// Whether the machine runs, or should run, a member or a joining node.
    var isInUse: Bool
    /// Whether its node has ever started a replica or is an initial member.
    var hasJoined: Bool
    /// Whether the machine is off and drops requests. If it is on but has no process, it refuses connections.
    var isOff = false
    var isPaused = false
    /// The process's events that are deferred while it is paused or its disk hangs.
    var deferred: [SimulationEvent] = []
    /// Whether the machine's disk was lost, so that its node is no longer a member.
    var isWiped = false

    /// The time of its last fault, process start or process exit.
    var troubled: Instant = .zero
    /// A copy of the directory, with its boot history.
    struct Backup {
        var disk: FaultyDisk
        var boots: BootHistory
    }

    var backup: Backup?
    /// Whether the node runs on a stale copy of its directory. If so, it has its own oracle, and peers must reject its
    /// RPCs.
    var isOutdated = false
    /// The oracle that checks this machine; nil for the oracle of the initial epoch.
    var ownOracle: Oracle?
    /// The latest attempt to skip IDs, until its timeline begins.
    var attemptedSkip: AttemptedSkip?
    /// Whether a peer has reported that this node runs on a stale copy of its directory.
    var isReportedOutdated = false
    /// The boot history of its directory.
    var boots = BootHistory(count: 0)
    /// The peers' boots that this node has recorded.
    var recordedBoots: [NodeID: KnownBoot] = [:]

    /// Whether its disk was wiped or rolled back, so that it has lost votes and acknowledged entries.
    var isLost: Bool { isWiped || isOutdated }

    var isDiskHung = false
    var isDiskFull = false
    /// Whether an I/O error was injected since its last process ended.
    var hasFailingDisk: Bool = false
    var clockRate = 0
    var diskSlowness = 0
    /// Whether `diskSlowness` applies only to half of the writes.
    var isDiskErratic = false
    /// Larger requests from this machine are dropped.
    var requestBytesMax: Int?
    /// Generators for the durations of writes and turns.
    var diskRandom: SplitMix64
    var turnRandom: SplitMix64
    /// What the next `trap` fault does to unsynced writes; nil if only the process dies.
    var trapPower: PowerLossEffect?

    /// - Parameter kind: nil for a machine that is not an initial member.
    init(number: Int, name: NodeID, kind: Membership.Member.Kind?, seeds: Seeds, knobs: Knobs) {
        self.number = number
        self.name = name
        id = name
        self.kind = kind ?? .learner
        isInitialMember = kind != nil
        isInUse = isInitialMember
        isForCopies = name == Scenario.copies
        address = "http://\(name)"
        hasJoined = isInitialMember
        incarnation = Incarnation(seeds.value(.incarnation, number) | 1)
        clock = MachineClock(start: seeds.value(.clock, number) % 1_000_000_000_000)
        disk = FaultyDisk(seed: seeds.value(.disk, number))
        var sizes = seeds.random(.diskSize, number)
        diskBytes = knobs.diskBytes > 0 ? sizes.next(in: knobs.diskBytes...3 * knobs.diskBytes) : nil
        disk.setCapacity(diskBytes)
        diskRandom = seeds.random(.diskTime, number)
        turnRandom = seeds.random(.turn, number)
    }

    var identity: MemberIdentity { MemberIdentity(id: id, incarnation: incarnation) }

    /// The machine's node as a member of the given kind.
    func member(_ kind: Membership.Member.Kind) -> Membership.Member {
        Membership.Member(id: id, kind: kind, incarnation: incarnation, url: address)
    }

    /// The number of bytes written to each segment.
    var usedBytes: [String: Int] {
        var used: [String: Int] = [:]
        for name in (try? disk.list("log")) ?? [] where name.hasSuffix(".log") {
            let path = "log/" + name
            used[path] = disk.bytes(of: path).flatMap { bytes in
                // Most of a segment is preallocated zeros, so skip them in blocks.
                var end = bytes.count
                while end >= 16,
                    bytes.withUnsafeBytes({ $0.loadUnaligned(fromByteOffset: end - 16, as: UInt128.self) }) == 0
                {
                    end -= 16
                }
                return bytes[..<end].lastIndex { $0 != 0 }.map { $0 + 1 }
            }
        }
        return used
    }

    /// The files on its disk that can be rebuilt.
    var derivedFiles: [String] {
        let summaries = ((try? disk.list("log")) ?? []).filter { $0.hasSuffix(".summary") }.sorted()
        return summaries.map { "log/" + $0 } + ["checkpoint", "usage"].filter { disk.bytes(of: $0) != nil }
    }

    /// The process with this boot, if it still runs.
    func replica(boot: Int) -> SimulatedReplica? { self.boot == boot ? replica : nil }

    /// An event for the replica of this boot. It has no effect once that process has exited.
    func event(boot: Int, _ body: @escaping (SimulatedReplica) -> Void) -> SimulationEvent {
        .step(machine: number) { self.replica(boot: boot).map(body) }
    }
}
