import ArgumentParser
import Gateway

/// How much a node accepts and keeps.
struct LimitOptions: ParsableArguments {
    /// Measured with three nodes on two cores under load: copying and storing such a message takes a second, and causes
    /// no election.
    static let messageBytesMax = 16 << 20

    @Option(
        help: ArgumentHelp(
            "The most bytes of UTF-8 in a message's content, up to 16MiB; more gets 413.",
            valueName: "size",
            default: "1MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var maxMessage = ByteCount.mebibytes(1)

    @Option(help: ArgumentHelp("The most messages in one request; more get 413.", valueName: "count"))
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
        help: ArgumentHelp("The most connections at a time; one more gets 503 and is closed.", valueName: "count")
    )
    var connectionsMax = 12_000

    @Option(
        help: ArgumentHelp(
            "The size of one log file, a segment; filled with zeros ahead.",
            valueName: "size",
            default: "64MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var segmentSize = ByteCount.mebibytes(64)

    @Option(
        help: ArgumentHelp(
            "Disk space kept back, so that votes can still be written when the disk is full.",
            valueName: "size",
            default: "1MiB"
        ),
        transform: ByteCount.init(parsing:)
    )
    var reserve = ByteCount.mebibytes(1)

    @Option(
        help: ArgumentHelp(
            """
            How long the node takes to read its whole log once in the background, to find what its disk has lost \
            while other nodes have copies. 0s: never.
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
        if maxMessage.bytes < 1 { throw ValidationError("--max-message takes 1 byte or more.") }
        if !(1...10_000).contains(maxBatch) {
            throw ValidationError("--max-batch takes a number from 1 to 10000.")
        }
        if !(1...1_000_000).contains(connectionsMax) {
            throw ValidationError("--connections-max takes a number from 1 to 1000000.")
        }
        if !((64 << 10)...(1 << 30)).contains(segmentSize.bytes) {
            throw ValidationError("--segment-size takes 64KiB to 1GiB.")
        }
        if !(0...(1 << 30)).contains(reserve.bytes) {
            throw ValidationError("--reserve takes 0 to 1GiB.")
        }
    }
}
