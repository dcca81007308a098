import ArgumentParser
import TandemCommandSupport

/// A node's request and storage limits.
struct LimitOptions: ParsableArguments {
    @OptionGroup var requests: RequestLimitOptions

    @Option("Maximum messages per request. Larger batches get 413.", valueName: "count")
    var maxBatch = 1000

    @Option("Size of each preallocated log segment file.", default: "64MiB")
    var segmentSize = ByteCount.mebibytes(64)

    @Option("Disk space reserved for persisting votes when the disk is full.", default: "1MiB")
    var reserve = ByteCount.mebibytes(1)

    @Option(
        name: .customLong("scrub-interval"),
        """
        Duration of one background scan of the log, which detects corruption while other nodes still have intact \
        copies. 0s disables scrubbing.
        """,
        default: "1h for each GiB of log, but at least 1h"
    )
    var givenScrubInterval: Duration?

    var scrubInterval: Duration { givenScrubInterval ?? .seconds(3600) }
    /// An interval that the operator chose applies to a log of any size.
    var scrubBytesMax: Int { givenScrubInterval == nil ? 1 << 30 : .max }

    func validate() throws {
        if !(1...10_000).contains(maxBatch) {
            throw ValidationError("--max-batch must be between 1 and 10000.")
        }
        if !((64 << 10)...(1 << 30)).contains(segmentSize.bytes) {
            throw ValidationError("--segment-size must be between 64KiB and 1GiB.")
        }
        if !(0...(1 << 30)).contains(reserve.bytes) {
            throw ValidationError("--reserve must be between 0 and 1GiB.")
        }
    }
}
