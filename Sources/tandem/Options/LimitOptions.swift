import ArgumentParser
import Gateway

/// How much a node accepts and keeps.
struct LimitOptions: ParsableArguments {
    /// Measured with three nodes on two cores under load: copying and storing such a message takes a second, and causes
    /// no election.
    static let messageBytesMax = 16 << 20

    @Option(
        help: ArgumentHelp(
            "Maximum content size in UTF-8 bytes, up to 16MiB. Larger messages get 413.",
            valueName: "size",
            default: "1MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var maxMessage = ByteCount.mebibytes(1)

    @Option(help: ArgumentHelp("Maximum messages per request. Larger batches get 413.", valueName: "count"))
    var maxBatch = 1000

    @Option(
        help: ArgumentHelp(
            """
            Memory budget for request bodies, responses, streams and long polls. When it is exhausted, stalled \
            clients are disconnected, and large requests wait or get 503. The default is at most a quarter of the \
            cgroup's limit, and at least what --max-message needs.
            """,
            valueName: "size",
            default: "512MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var maxMemory: ByteCount?

    @Option(
        help: ArgumentHelp("Maximum concurrent connections. Additional ones get 503.", valueName: "count")
    )
    var connectionsMax = 12_000

    @Option(
        help: ArgumentHelp(
            "Requests or messages per second for each subject of an application's tokens. 0 disables the limit.",
            valueName: "count"
        )
    )
    var rate = SubjectLimits().rate

    @Option(
        help: ArgumentHelp(
            "Maximum streams and long polls for each subject of an application's tokens. 0 disables the limit.",
            valueName: "count"
        )
    )
    var streamsPerSubject = SubjectLimits().streams

    @Option(
        help: ArgumentHelp(
            "Size of each preallocated log segment file.",
            valueName: "size",
            default: "64MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var segmentSize = ByteCount.mebibytes(64)

    @Option(
        help: ArgumentHelp(
            "Disk space reserved for persisting votes when the disk is full.",
            valueName: "size",
            default: "1MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var reserve = ByteCount.mebibytes(1)

    @Option(
        help: ArgumentHelp(
            """
            Duration of one background scan of the log, which detects corruption while other nodes still have intact \
            copies. 0s disables scrubbing.
            """,
            valueName: "duration",
            default: "1h"
        ),
        transform: Duration.init(parsing:)
    )
    var scrubInterval = Duration.seconds(3600)

    /// The limit that counts. Earlier releases took any, so a greater one is no mistake.
    var contentBytesMax: Int { min(maxMessage.bytes, Self.messageBytesMax) }

    private var memoryMin: ByteCount {
        .mebibytes(GatewayConfiguration.memoryBytesMin(contentBytesMax: contentBytesMax) >> 20 + 1)
    }

    /// The rest of a cgroup's memory is for the log, the index, connections and the kernel's buffers.
    func memoryBudget(cgroupLimit: Int?) -> Int {
        maxMemory?.bytes ?? max(min(512 << 20, (cgroupLimit ?? .max) / 4), memoryMin.bytes)
    }

    func validate() throws {
        if let maxMemory, maxMemory.bytes < memoryMin.bytes {
            throw ValidationError(
                "--max-memory is too small for the largest request. Set it to at least \(memoryMin.text), or lower "
                    + "--max-message."
            )
        }
        if rate > 1_000_000_000 { throw ValidationError("--rate must be from 0 to 1000000000.") }
        if streamsPerSubject < 0 { throw ValidationError("--streams-per-subject must not be negative.") }
        if maxMessage.bytes < 1 { throw ValidationError("--max-message must be at least 1 byte.") }
        if !(1...10_000).contains(maxBatch) {
            throw ValidationError("--max-batch must be between 1 and 10000.")
        }
        if !(1...1_000_000).contains(connectionsMax) {
            throw ValidationError("--connections-max must be between 1 and 1000000.")
        }
        if !((64 << 10)...(1 << 30)).contains(segmentSize.bytes) {
            throw ValidationError("--segment-size must be between 64KiB and 1GiB.")
        }
        if !(0...(1 << 30)).contains(reserve.bytes) {
            throw ValidationError("--reserve must be between 0 and 1GiB.")
        }
    }
}
