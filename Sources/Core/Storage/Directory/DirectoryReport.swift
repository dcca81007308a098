import Synchronization
package import TandemRaft

/// What can be read in a data directory that a node can't use. `tandem doctor` compares it with the other members.
package struct DirectoryReport: Hashable, Sendable {
    /// Nil if the identity file is unreadable.
    package private(set) var identity: DirectoryIdentity?
    /// Every known member, including removed ones.
    package private(set) var members: [Membership.Member] = []
    /// The epoch of the latest readable membership, if any.
    package private(set) var epoch: UInt64?
    /// Nil if the log can't be opened.
    package private(set) var lastEntry: EntryID?
    package private(set) var oldestIndex: LogIndex?
    /// The last entry that is known to be corrupt.
    package fileprivate(set) var lastCorrupt: LogIndex?
    /// Whether the end of the log or the latest vote is lost or hidden.
    package var hasLostEnd = false
    package var isOutdated = false

    init(
        identity: DirectoryIdentity,
        base: StoredSnapshot?,
        notes: [PeerBootRecord],
        logged: LoggedMemberships,
        lastEntry: EntryID
    ) throws(StorageError) {
        self.identity = identity
        self.lastEntry = lastEntry
        members = try DataDirectory.everyKnownMember(of: identity, base: base, notes: notes, logged: logged)
        oldestIndex = (base?.entry.index ?? .zero).next
        // The line above has decoded every membership, so this can't fail.
        let latest = logged.newest?.coding ?? base?.membership ?? identity.bootstrap
        epoch = latest.flatMap { try? MembershipCoding.decode($0).membership.epoch.number }
    }

    /// Reads the small files of a directory that failed to open, and changes nothing. An error only leaves a value
    /// unknown, because the caller reports the failure itself.
    package init(unopened disk: any Disk) {
        identity = try? disk.contents(of: IdentityFile.path).map { try IdentityFile.decode($0) }
        let peers = try? disk.contents(of: PeersFile.path).map { try PeersFile.decode($0) }
        let initial = try? identity?.bootstrap.map { try DataDirectory.members(of: $0) }
        members = (peers?.boots.compactMap(\.member) ?? []) + (initial ?? [])
    }
}

extension DataDirectory {
    /// Describes this directory from memory, so that it works after the disk has failed.
    package func report() throws(StorageError) -> DirectoryReport {
        let known = published.withLock { $0 }
        var report = try DirectoryReport(
            identity: known.identity,
            base: known.base,
            notes: known.peerBoots,
            logged: known.memberships,
            lastEntry: log.summary.last
        )
        report.lastCorrupt = log.corruption.lostRanges.last?.upperBound
        report.hasLostEnd = known.lostFrom != nil
        report.isOutdated = known.isOutdated
        return report
    }
}
