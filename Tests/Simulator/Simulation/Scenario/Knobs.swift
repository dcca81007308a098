/// The parameters of a simulated cluster. Times are in microseconds. Scenario files use the property names.
package struct Knobs: Hashable, Sendable {
    // Consensus.
    package var heartbeat = 50_000
    package var electionTimeout = 150_000
    /// The heartbeat interval of a leader that has been idle for `idleAfter`. If 0, the leader always uses `heartbeat`.
    package var idleHeartbeat = 0
    package var idleAfter = 0
    package var appendBytesMax = 1 << 20
    package var appendEntriesMax = 1024
    package var catchUpFactor = 1
    package var appendsInFlightMax = 1
    package var appendSpacing = 0
    package var uncommittedBytesMax = 64 << 20
    package var retainedBytesMax = 16 << 20
    package var degradeAfter = 1_000_000
    package var stallTimeout = 5_000_000

    // The log on disk.
    package var segmentBytes = 64 << 10
    package var firstSegmentBytes = 16 << 10
    package var reserveBytes = 1024
    /// Each disk has one to three times this size; 0: no limit.
    package var diskBytes = 0
    /// The number of applied entries between trims of the log; 0 disables trimming.
    package var trimAfter = 0
    /// How many messages the cluster keeps; 0: all.
    package var keepMessages = 0
    /// If 1, an operator keeps changing the retention rules. If 2, the cleaner also carries messages needlessly.
    package var compaction = 0
    /// The number of deleted messages at which the cleaner removes them; 0: as in a real node.
    package var deletionsMax = 0
    /// The number of applied entries between checkpoints.
    package var checkpointAfter = 50
    /// The time for a full scan of the log for corruption; 0: no scans.
    package var scrub = 0

    // Speeds of the machines.
    package var turnMax = 20
    package var diskMin = 100
    package var diskMax = 400
    /// The share of writes that take up to `diskSpikeMax`.
    package var diskSpikePermille = 0
    package var diskSpikeMax = 30_000
    /// The delay before a process that exited is restarted.
    package var restart = 200_000

    // The network.
    package var delayMin = 50
    package var delayMax = 400
    package var delaySpikePermille = 0
    package var delaySpikeMax = 100_000
    package var lossPermille = 0
    package var duplicatePermille = 0
    /// The share of messages that are replayed up to `echoMax` later.
    package var echoPermille = 0
    package var echoMax = 3_000_000
    /// If 1, replies to timed-out requests are still delivered.
    package var lateAnswers = 0
    /// The timeout for an append request.
    package var appendStall = 2_000_000

    // The clients.
    package var clients = 3
    package var thinkMax = 60_000
    package var readPermille = 300
    package var batchMax = 1
    package var contentBytesMax = 40
    /// The share of writes that request a random number of copies instead of the default.
    package var copiesPermille = 50
    /// The share of writes that have a key, and are retried if their outcome is unknown.
    package var keyPermille = 0
    /// The share of those that have a key for each message, and also repeat the client's last such write.
    package var messageKeyPermille = 0
    /// The share of writes that require the recipient's last ID.
    package var conditionPermille: Int = 0
    /// The number of clients that use consumers.
    package var workers = 0
    /// The number of recurring messages. They require `workers`.
    package var recurring = 0
    /// The share of queues that have a `timeout`. Unless it is 0, workers also cancel jobs.
    package var timeoutPermille = 0
    /// The number of queues that always have waiting workers. They require `workers`.
    package var awaitedQueues = 0
    package var hold = 300_000
    package var requestTimeout = 800_000

    /// The number of machines that are not initial members.
    package var spares = 0
    /// The delay between join requests; bootstrap retries five times as often. The server waits 500 ms.
    package var joinRetry = 20_000
    /// The length of the fault injection phase.
    package var duration = 4_000_000
    /// From this time on, the healthy nodes must work although the faults last; 0: no such check.
    package var liveFrom = 0

    package init() {}

    /// Whether logs are trimmed.
    var trims: Bool { trimAfter > 0 || compacts }

    /// Whether retention removes messages.
    var compacts: Bool { keepMessages > 0 || compaction > 0 }

    /// All knobs with their names.
    package static let all: [(name: String, path: any WritableKeyPath<Knobs, Int> & Sendable)] = [
        ("echoPermille", \.echoPermille), ("echoMax", \.echoMax),
        ("heartbeat", \.heartbeat), ("electionTimeout", \.electionTimeout), ("appendBytesMax", \.appendBytesMax),
        ("idleHeartbeat", \.idleHeartbeat), ("idleAfter", \.idleAfter),
        ("appendEntriesMax", \.appendEntriesMax), ("appendsInFlightMax", \.appendsInFlightMax),
        ("uncommittedBytesMax", \.uncommittedBytesMax), ("retainedBytesMax", \.retainedBytesMax),
        ("degradeAfter", \.degradeAfter), ("catchUpFactor", \.catchUpFactor), ("appendSpacing", \.appendSpacing),
        ("segmentBytes", \.segmentBytes), ("firstSegmentBytes", \.firstSegmentBytes), ("reserveBytes", \.reserveBytes),
        ("trimAfter", \.trimAfter), ("keepMessages", \.keepMessages), ("checkpointAfter", \.checkpointAfter),
        ("scrub", \.scrub), ("compaction", \.compaction), ("deletionsMax", \.deletionsMax),
        ("turnMax", \.turnMax), ("diskMin", \.diskMin), ("diskMax", \.diskMax),
        ("diskSpikePermille", \.diskSpikePermille), ("diskSpikeMax", \.diskSpikeMax), ("restart", \.restart),
        ("delayMin", \.delayMin), ("delayMax", \.delayMax), ("delaySpikePermille", \.delaySpikePermille),
        ("delaySpikeMax", \.delaySpikeMax), ("lossPermille", \.lossPermille),
        ("duplicatePermille", \.duplicatePermille), ("lateAnswers", \.lateAnswers), ("appendStall", \.appendStall),
        ("clients", \.clients), ("thinkMax", \.thinkMax), ("readPermille", \.readPermille), ("batchMax", \.batchMax),
        ("contentBytesMax", \.contentBytesMax), ("copiesPermille", \.copiesPermille), ("keyPermille", \.keyPermille),
        ("messageKeyPermille", \.messageKeyPermille), ("conditionPermille", \.conditionPermille),
        ("hold", \.hold), ("joinRetry", \.joinRetry), ("workers", \.workers), ("recurring", \.recurring),
        ("timeoutPermille", \.timeoutPermille), ("stallTimeout", \.stallTimeout), ("liveFrom", \.liveFrom),
        ("requestTimeout", \.requestTimeout), ("spares", \.spares), ("duration", \.duration),
        ("awaitedQueues", \.awaitedQueues), ("diskBytes", \.diskBytes),
    ]
}
