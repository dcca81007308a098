/// The disk space available to the log.
package struct DiskSpace: Hashable, Sendable {
    /// Bytes left in the segment that is being written.
    package var segmentBytes: Int
    /// The size of the next segment, if it is made already; otherwise zero.
    package var preparedBytes: Int
    /// Bytes that can still be written to the disk; nil if the system does not say.
    package var freeBytes: Int?
    /// Whether clients' proposals can be taken. False while the disk is too full for another segment and little is left
    /// in this one: that rest is for the entries that keep the cluster alive. Becomes true again by itself.
    package var acceptsProposals: Bool
    /// How many bytes of proposals may be on their way to this disk, so that all of them find room whatever else is
    /// written: half of what is left above the low-water mark.
    package var proposalBytes: Int
    /// Why proposals can't be taken, or soon can't, if the reason is not lack of room: for example, no file descriptors
    /// are left.
    package var lacking: String?

    package init(segmentBytes: Int, preparedBytes: Int, freeBytes: Int?, acceptsProposals: Bool, proposalBytes: Int) {
        self.segmentBytes = segmentBytes
        self.preparedBytes = preparedBytes
        self.freeBytes = freeBytes
        self.acceptsProposals = acceptsProposals
        self.proposalBytes = proposalBytes
    }

    /// What the log can take, even if other processes use up the rest of the disk.
    package var certainBytes: Int { segmentBytes + preparedBytes }

    /// The same room, as seen by a write that found none.
    package func refusingProposals(because error: StorageError) -> DiskSpace {
        var diskSpace = self
        (diskSpace.acceptsProposals, diskSpace.proposalBytes) = (false, 0)
        diskSpace.lacking = error.code == .diskFull ? nil : error.description
        return diskSpace
    }
}

extension DiskSpace {
    /// More than this need not be counted.
    package static let plenty = 256 << 20

    /// Whether it will take long until the room is used up.
    package var hasPlenty: Bool { acceptsProposals && proposalBytes >= Self.plenty }

    /// Whether the difference from the last report matters to its receiver.
    package func isNews(after last: DiskSpace?) -> Bool {
        guard let last, (last.acceptsProposals, last.lacking) == (acceptsProposals, lacking) else { return true }
        if !acceptsProposals { return certainBytes != last.certainBytes }
        let (now, before) = (min(proposalBytes, Self.plenty), min(last.proposalBytes, Self.plenty))
        return abs(now - before) > before / 8
    }

    private static let nearlyNothing = 16 << 20

    /// Whether an operator should act before it is too late.
    ///
    /// - Parameter storedBytes: the size of the log on this disk.
    package func isNearlyUsed(by storedBytes: Int) -> Bool {
        guard let freeBytes, freeBytes < Self.plenty * 1024 else { return false }
        return freeBytes + preparedBytes < Self.nearlyNothing || freeBytes < (storedBytes + freeBytes) / 10
    }

    /// Whether entries of peers fit although clients' proposals are refused. So messages that are on their way when a
    /// disk becomes full do not hold up the entries that free room. Half of what is left is for votes.
    package func fits(_ entryBytes: Int) -> Bool { acceptsProposals || entryBytes <= certainBytes / 2 }
}
