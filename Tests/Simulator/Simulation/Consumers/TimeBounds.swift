import TandemBroker
import TandemRaft

/// Computes bounds on a cluster's view of the time, from the true time and the errors of the machines' clocks.
///
/// A node may act on a wrong time only if a second clock confirms it, or if it is the only voter. Nodes remember the
/// offsets of other clocks for longer than most runs last, so a clock counts with the largest error that it ever had.
struct TimeBounds {
    /// For each machine, how far its clock was ever ahead, in milliseconds.
    private var leads: [Int: Int64] = [:]
    /// The largest forward clock error that the cluster could legitimately have trusted.
    private var credibleLead: Int64 = 0
    /// How far any clock was ever behind.
    private var lag: Int64 = 0
    /// For each entry, an upper bound on the primary's view of the time when it wrote the entry.
    private var latestTimes: [ChainValue: Timestamp] = [:]

    /// Tolerance: a message may expire or be delivered this much too early, because nodes can't know the time better.
    /// It allows for the maximum clock offset, and for measurements distorted by a paused process.
    private static let toleranceMilliseconds: Int64 = 2000

    mutating func recordJump(of machine: Machine) {
        let error = machine.clock.wallErrorMilliseconds
        leads[machine.number] = max(leads[machine.number] ?? 0, error)
        lag = max(lag, -error)
        credibleLead = max(credibleLead, leads.values.sorted().dropLast().last ?? 0)
    }

    /// Call after each step of a primary.
    mutating func recordStep(ofPrimary replica: SimulatedReplica) {
        guard let lead = leads[replica.machine.number], replica.node.membership.quorum == 1 else { return }
        credibleLead = max(credibleLead, lead)
    }

    /// Call whenever a node writes entries. The primary is the first to write each one.
    mutating func record(_ entries: [Entry], at now: Instant) {
        let latest = Self.time(at: now, error: credibleLead + Self.toleranceMilliseconds)
        for entry in entries where latestTimes[entry.chain] == nil { latestTimes[entry.chain] = latest }
    }

    func latestTime(of entry: Entry) -> Timestamp { latestTimes[entry.chain] ?? .latest }

    /// A time that has passed according to every clock.
    func earliestTime(at now: Instant) -> Timestamp { Self.time(at: now, error: -lag) }

    private static func time(at now: Instant, error: Int64) -> Timestamp {
        Timestamp(millisecondsSinceEpoch: UInt64(MachineClock.trueMicroseconds(at: now) / 1000 + error))
    }
}
