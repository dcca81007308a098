import TandemCoding

/// The offsets of one segment's entry records. An entry is identified by its position in the segment, from 0.
///
/// The entries form runs, and only the offset of each run is stored. At first, every entry is a run of its own.
/// `thinned` joins small records into runs of at most `runBytesMax`, in which a reader finds them with `RecordWalk`.
struct RecordOffsets: Hashable, Sendable {
    /// The offset of a record that can't be read.
    static let nowhere = UInt32.max
    /// One page, which a disk reads as fast as a single record.
    static let runBytesMax = 4096

    /// The offset of each run's first record.
    private(set) var offsets: [UInt32] = []
    /// The position of each run's first entry. Empty if every entry is a run of its own.
    private(set) var starts: [UInt32] = []
    /// The number of entries.
    private(set) var count = 0
    /// The positions that follow truncated records. A run must not span one, because a truncated record is still
    /// valid and has the index of a later entry. Nil if these positions are unknown, so that no runs can be joined.
    private var breaks: [Int]? = []

    init() {}

    /// - Parameter offsets: those of consecutive records.
    init(_ offsets: [UInt32]) {
        self.offsets = offsets
        count = offsets.count
    }

    /// Restores a result of `thinned`. Returns nil if the parts are inconsistent.
    init?(offsets: [UInt32], starts: [UInt32], count: Int) {
        let areRunsValid =
            starts.count == offsets.count && starts.first == 0 && Int(starts[starts.count - 1]) < count
            && starts.indices.dropFirst().allSatisfy { starts[$0 - 1] < starts[$0] }
        guard starts.isEmpty ? offsets.count == count : areRunsValid else { return nil }
        self.offsets = offsets
        self.starts = starts
        self.count = count
        breaks = nil
    }

    var isEmpty: Bool { count == 0 }

    /// The run that contains the entry at `position`.
    func run(of position: Int) -> Int {
        starts.isEmpty ? position : partitionPoint(starts.count) { starts[$0] > position } - 1
    }

    /// The positions of a run's entries.
    func positions(of run: Int) -> Range<Int> {
        guard !starts.isEmpty else { return run..<run + 1 }
        return Int(starts[run])..<(run + 1 < starts.count ? Int(starts[run + 1]) : count)
    }

    /// The offset of the first readable run from `run` on; nil if there is none.
    func offset(from run: Int) -> Int? {
        for next in run..<offsets.count where offsets[next] != Self.nowhere { return Int(offsets[next]) }
        return nil
    }

    /// The offset of the first readable record from `position` on, interpolated within a run.
    ///
    /// - Parameter end: the end of the segment's last batch, which is the result if there is no such record.
    func estimatedOffset(from position: Int, end: Int) -> Int {
        guard position < count else { return end }
        let run = run(of: position)
        let positions = positions(of: run)
        let start = offset(from: run) ?? end
        let length = (offset(from: run + 1) ?? end) - start
        return start + length * (position - positions.lowerBound) / positions.count
    }

    // MARK: Changes

    mutating func append(_ offset: UInt32) {
        if !starts.isEmpty { starts.append(UInt32(count)) }
        offsets.append(offset)
        count += 1
    }

    /// Puts placeholders for this many unreadable entries before the others.
    mutating func prependUnreadable(_ added: Int) {
        guard added > 0 else { return }
        offsets.insert(contentsOf: repeatElement(Self.nowhere, count: added), at: 0)
        if !starts.isEmpty { starts = (0..<UInt32(added)) + starts.map { $0 + UInt32(added) } }
        count += added
        breaks = nil
    }

    /// Removes all entries but the first `kept`.
    mutating func truncate(keeping kept: Int) {
        guard kept <= count else { return }
        let runs = kept > 0 ? run(of: kept - 1) + 1 : 0
        offsets.removeLast(offsets.count - runs)
        starts.removeLast(max(0, starts.count - runs))
        count = kept
        breaks?.append(kept)
    }

    /// The same entries in runs, if that takes less memory. The segment must be sealed and intact.
    ///
    /// - Parameter end: the end of the segment's last batch.
    func thinned(end: Int) -> RecordOffsets {
        guard let breaks = breaks?.sorted(), !offsets.contains(Self.nowhere) else { return self }
        var laterBreaks = breaks[...]
        var runStarts: [UInt32] = []
        var runOffset = 0
        for position in offsets.indices {
            let recordEnd = position + 1 < count ? Int(offsets[position + 1]) : end
            let followsBreak = laterBreaks.first.map { $0 <= position } ?? false
            guard position == 0 || followsBreak || recordEnd - runOffset > Self.runBytesMax else { continue }
            laterBreaks = laterBreaks.drop { $0 <= position }
            runStarts.append(UInt32(position))
            runOffset = Int(offsets[position])
        }
        // `map` allocates no spare capacity.
        let savesMemory = 2 * runStarts.count < count
        var thinned = RecordOffsets(savesMemory ? runStarts.map { offsets[Int($0)] } : offsets.map { $0 })
        if savesMemory { thinned.starts = runStarts.map { $0 } }
        thinned.count = count
        thinned.breaks = nil
        return thinned
    }
}
