import TandemBroker

/// The limits on consumers and their requests.
package enum ConsumerLimits {
    /// The maximum number of messages, leases or ids in one request.
    package static let batchMax = 1000
    package static let leaseMax = Duration.seconds(12 * 3600)
    package static let delayMax = Draft.deliveryDelayMax
    package static let removeHandledMax = Duration.seconds(3650 * 86400)
    package static let reasonBytesMax = 256
    package static let detailBytesMax = 8192
    package static let workerBytesMax = 64
    package static let attemptsMax = 1_000_000
    package static let backoffStepsMax = 32
    package static let labelBytesMax = 8192
    package static let labelsMax = 128
    package static let urlBytesMax = 2048
    /// The maximum number of consumers with `keep`.
    package static let keepingMax = 20_000
    /// The maximum number of consumers with `push`. Each may always use a connection, and memory for one request.
    package static let pushingMax = 1000
    /// A consumer with this many open messages gets no new ones. Packed dead letters do not count.
    package static let openMax = 100_000
    /// On a full disk, a consumer with this many retries gets no new messages.
    static let retriesOnFullDisk = 1000
    /// A consumer with a backlog in this many lanes looks no further ahead until some of them are empty.
    package static let lanesMax = 200_000
    /// How many of a consumer's latest dead letters keep their reason and lease. Older ones are packed.
    package static let detailedDeadLetters = 1000
    /// New consumers and schedules are rejected once the encoded state reaches this size.
    package static let stateBytesMax = 80 << 20
    /// `/status` reports a warning once the encoded state reaches this size.
    package static let stateBytesWarning = 60 << 20
    /// The hard limit, so that the state fits in a snapshot. Above `stateBytesMax`, only small queues and deletions may
    /// grow it.
    static let stateBytesCeiling = 189 << 19
    /// A queue is small while its open messages have at most this size.
    static let smallQueueBytes = 64 << 10
    /// The part of the state that scheduled and recurring messages can use.
    package static let scheduleBytesMax = 72 << 20
    /// This many deletions are accepted even if the state is full.
    static let reservedDeletions = 1_000_000
    /// How many recent moves to `deadTo` a consumer remembers, so that it can reject a late ack.
    static let rememberedMoves = 1000
    /// How many recent leases of a consumer count towards its rates. Beyond that, the oldest ones stop counting early.
    static let rememberedLeases: Int = 1_000_000
    /// How long a consumer remembers the key of a message that was sent with `sendOnce`.
    package static let deduplicationWindow: Duration = .seconds(300)
    /// How many of its latest move tasks a consumer remembers.
    package static let rememberedMoveTasks: Int = 10
    /// How many of its latest cutovers a consumer remembers.
    package static let periodsMax = 100
    /// How many removed queues the state remembers, and how much space they may take.
    static let removedQueuesMax = 10_000
    static let removedQueueBytesMax = 16 << 20
    /// How many removed queues one queue can continue. The work of that one turn grows with the cube.
    static let continuedQueuesMax: Int = 25
    /// How many cursors and how many retries of a removed queue can become exceptions. One record stores them.
    static let rewoundMax: Int = 10_000
    /// Once a batch has this size, none of them can.
    static let rewoundBytesMax: Int = 512 << 10
    /// How long a removed queue is remembered, unless its cleanup takes longer or an erasure is due earlier.
    static let removedQueueLifetime: Duration = .seconds(30 * 86400)
    /// How long a replaced queue stays without a job or a worker.
    static let drainedQueueLifetime: Duration = .seconds(3600)
    /// A lease response ends once its messages have this many bytes.
    package static let leaseBytesMax = 4 << 20

    static func require(_ value: Int, in range: ClosedRange<Int>, _ field: String, of unit: String? = nil)
        throws(ConsumerError)
    {
        guard !range.contains(value) else { return }
        let bounds = "\(range.lowerBound) to \(range.upperBound)"
        throw .invalid(field: field, rule: unit.map { "must have \(bounds) \($0)" } ?? "must be from \(bounds)")
    }

    static func require(_ value: Duration?, atMost limit: Duration, _ field: String) throws(ConsumerError) {
        guard let value, value < .zero || value > limit else { return }
        throw .invalid(field: field, rule: "must be from 0s to \(limit.shortForm)")
    }

    static func requireName(_ name: ExactText?, _ field: String) throws(ConsumerError) {
        if let name, let rule = Draft.partyViolation(name.text) { throw .invalid(field: field, rule: rule) }
    }
}
