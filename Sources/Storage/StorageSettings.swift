package import Raft

/// The settings of a node's storage.
package struct StorageSettings: Sendable {
    /// The size of a full-grown segment. 64 MiB.
    package var segmentBytes: Int
    /// The size of the first segment. Each following one is four times as large, up to `segmentBytes`, so that a small
    /// cluster takes little room. 4 MiB.
    package var firstSegmentBytes: Int
    /// Proposals are refused while less than this is left in the segment and the next one can't be made, so that what
    /// elections write still finds room. 1 MiB.
    package var lowWaterBytes: Int
    /// The size of the reserve for small writes when the disk is full. 1 MiB.
    package var reserveBytes: Int
    /// The least time between two attempts to make a segment on a full disk. 1 s.
    package var retryInterval: Duration
    /// Whether the next segment is made on a thread of its own; if not, the call that notices that it is due makes it.
    package var preparesInBackground: Bool
    /// The latest format that this node reads. A directory that may hold a later one is refused as a whole.
    package var reads: Format
    /// A monotonic clock.
    package var now: @Sendable () -> Instant

    package init(
        segmentBytes: Int = 64 << 20,
        firstSegmentBytes: Int = 4 << 20,
        lowWaterBytes: Int = 1 << 20,
        reserveBytes: Int = 1 << 20,
        retryInterval: Duration = .seconds(1),
        preparesInBackground: Bool = true,
        reads: Format = .latest,
        now: @escaping @Sendable () -> Instant = StorageSettings.monotonicNow
    ) {
        precondition(
            firstSegmentBytes >= 512 && segmentBytes >= firstSegmentBytes && segmentBytes <= 1 << 30,
            "segment sizes \(firstSegmentBytes) and \(segmentBytes) must be 512 bytes to 1 GiB, in ascending order"
        )
        self.segmentBytes = segmentBytes
        self.firstSegmentBytes = firstSegmentBytes
        self.lowWaterBytes = lowWaterBytes
        self.reserveBytes = reserveBytes
        self.retryInterval = retryInterval
        self.preparesInBackground = preparesInBackground
        self.reads = reads
        self.now = now
    }

    /// The system's monotonic clock.
    package static let monotonicNow: @Sendable () -> Instant = {
        let start = ContinuousClock.now
        return { Instant(nanoseconds: (ContinuousClock.now - start).wholeNanoseconds) }
    }()
}
