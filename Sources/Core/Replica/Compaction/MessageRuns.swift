import Messaging

/// The sizes of one recipient's messages in id order. Consecutive messages are merged into runs to bound memory.
struct MessageRuns: Sendable {
    struct Run: Sendable {
        var lastID: UInt64
        var count: Int = 1
        var bytes: Int
        var newest: Timestamp
        /// The time by which every message in the run has expired.
        var expires: Timestamp

        mutating func merge(_ later: Run) {
            lastID = later.lastID
            count += later.count
            bytes += later.bytes
            newest = later.newest
            expires = max(expires, later.expires)
        }
    }

    /// The oldest run that must partly stay. Counting its messages again, in smaller runs, gives a closer cutoff.
    struct Boundary: Sendable {
        let ids: ClosedRange<UInt64>
        /// What the newer runs leave of the limits.
        let limits: RetentionPolicy
        var runs = MessageRuns()
    }

    private var runs: [Run] = []
    /// The number of messages in a full run.
    private var runLength: Int = 1
    private(set) var count: Int = 0
    private(set) var bytes: Int = 0
    /// The messages that were open at the census, such as dead letters. They are not in the runs.
    var open: (count: Int, bytes: Int) = (0, 0)

    /// Estimates the total size of `count` open messages.
    ///
    /// - Parameter newSize: the size of each message that was opened since the census.
    func bytes(ofOpen count: Int, newSize: Int) -> Int {
        let known = min(count, open.count)
        return open.bytes * known / max(open.count, 1) + (count - known) * newSize
    }

    /// - Parameter recipients: how many recipients share the memory.
    mutating func append(_ run: Run, recipients: Int) {
        let capacity = min(1024, max(2, (1 << 21) / max(recipients, 1)))
        count += run.count
        bytes += run.bytes
        if let last = runs.last, last.count < runLength { return runs[runs.count - 1].merge(run) }
        while runs.count >= capacity { halve() }
        runs.append(run)
    }

    private mutating func halve() {
        runLength *= 2
        runs = stride(from: 0, to: runs.count, by: 2).map { position in
            var run = runs[position]
            if position + 1 < runs.count { run.merge(runs[position + 1]) }
            return run
        }
    }

    mutating func remove(where isGone: (Run) -> Bool) {
        runs.removeAll(where: isGone)
        count = runs.reduce(0) { $0 + $1.count }
        bytes = runs.reduce(0) { $0 + $1.bytes }
    }

    /// The last id to remove so that the remaining messages just reach the count or size limit; nil if nothing can be
    /// removed.
    func cutoff(keeping limits: RetentionPolicy) -> UInt64? {
        var count = 0
        var bytes = 0
        for run in runs.reversed() {
            if count >= (limits.maxMessages ?? .max) || bytes >= (limits.maxBytes ?? .max) { return run.lastID }
            count += run.count
            bytes += run.bytes
        }
        return nil
    }

    /// The run after the cutoff, if some of its messages may exceed the limits.
    ///
    /// - Parameter first: an id that no message of the runs precedes.
    func boundary(keeping limits: RetentionPolicy, from first: UInt64 = 1) -> Boundary? {
        var left = limits
        for (position, run) in runs.enumerated().reversed() {
            guard run.count >= (left.maxMessages ?? .max) || run.bytes >= (left.maxBytes ?? .max) else {
                left.maxMessages? -= UInt64(run.count)
                left.maxBytes? -= UInt64(run.bytes)
                continue
            }
            let start = position > 0 ? runs[position - 1].lastID + 1 : first
            return run.count > 1 ? Boundary(ids: start...run.lastID, limits: left) : nil
        }
        return nil
    }
}
