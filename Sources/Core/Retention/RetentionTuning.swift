import TandemBroker
package import TandemConsumers

/// The sizes and intervals of retention. The simulator uses smaller ones.
package struct RetentionTuning: Sendable {
    /// False turns off the ledger and the cleaner. Only the simulator does that.
    package var isEnabled: Bool = true
    /// The time between two ticks.
    package var tickInterval: Duration = .seconds(1)
    /// How long expired messages stay in the log.
    package var expiredGracePeriod: Duration = .seconds(60)
    /// The target size of a block. Without the message index, reading one carried message reads its whole block.
    package var blockBytes: Int = 128 << 10
    /// The number of bytes that one run may read. The sweep and each kind of scan get this budget.
    package var readBytes: Int = 16 << 20
    /// The range of bytes that one run may copy. The budget grows if clients write faster than the cleaner.
    package var writeBytes: ClosedRange<Int> = (128 << 10)...(4 << 20)
    /// The number of log positions in one `GarbageEstimate`.
    package var sampleCount: Int = 256
    /// The usual minimum time between two estimates.
    package var sampleInterval: Duration = .seconds(10)
    /// The number of recipients above which the `UsageLedger` pools those that need no tally of their own.
    package var talliesMax: Int = 200_000
    /// How long after its send the idempotency key of a removed message is remembered.
    package var keyWindow: Duration = .seconds(600)
    /// The same for the ID of a webhook's delivery.
    package var hookKeyWindow: Duration = .seconds(3 * 86400)
    package var deletions: DeletionLimits = DeletionLimits()
    /// Makes one in three garbage estimates compact the whole log, even without garbage. Only the simulator sets it.
    package var carriesNeedlessly: Bool = false

    /// The average rate at which repeated scans may read.
    private static let scanBytesPerSecond = 2 << 20
    private static let oneDay = Duration.seconds(86400)

    package init() {}

    /// The pause after reading this many bytes that limits repeated scans to about 1% of a core. It is at most a sixth
    /// of `eraseWithin`, because an erasure may wait for the next scan.
    func pause(afterScanOf bytes: Int, under options: RetentionOptions) -> Duration {
        let pause = Duration.seconds(1) * bytes / Self.scanBytesPerSecond
        guard let eraseWithin = options.eraseWithin else { return min(pause, Self.oneDay) }
        return min(pause, .milliseconds(eraseWithin) / 6)
    }
}
