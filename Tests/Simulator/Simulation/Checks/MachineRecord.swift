import TandemRaft

/// The oracle's record of one machine.
final class MachineRecord {
    /// The log on the machine's disk: everything that was reported durable.
    var stored = ShadowLog()
    var storedHardState = HardState.initial
    /// `stored`, plus everything that the process has submitted to its writer.
    var written = ShadowLog()
    var lastToken = PersistToken(0)
    /// Writes that were submitted but not yet reported durable.
    var unsynced: [Persist] = []

    // The role of the running process.
    var role = RaftElection.Role.follower
    var term = Term.zero
    /// The membership in the node's view; nil before its first step.
    var membership: Membership?
    var commit = LogIndex.zero
    var handedOut = LogIndex.zero

    /// The logs on the disks that the machine has lost.
    var former: [ShadowLog] = []
    init(former: [ShadowLog] = []) { self.former = former }

    var isForgotten: Bool { !former.isEmpty }

    /// Whether this entry is on the machine's disk, or was on a disk that the machine lost.
    func holds(_ id: EntryID) -> Bool { stored.holds(id) || former.contains { $0.holds(id) } }

    func reaches(_ index: LogIndex) -> Bool { stored.reaches(index) || former.contains { $0.reaches(index) } }
}
