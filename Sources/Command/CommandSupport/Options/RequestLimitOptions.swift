package import ArgumentParser
import Logging
import TandemHTTPServer
package import TandemSharedAPI

/// How much a server accepts from its clients.
package struct RequestLimitOptions: ParsableArguments {
    package init() {}

    /// The maximum message size. Three nodes on two loaded cores store such a message in a second, without an election.
    package static let messageBytesMax = 16 << 20

    /// An idle stream uses 47 kB with TLS. The rest covers its sockets in the kernel, and the node's other needs.
    private static let connectionBytes = 64 << 10
    private static let defaultConnectionsMax = 12_000

    @Option("Maximum content size in UTF-8 bytes, up to 16MiB. Larger messages get 413.", default: "1MiB")
    package var maxMessage = ByteCount.mebibytes(1)

    @Option(
        """
        Memory budget for request bodies, responses, streams and long polls. When it is exhausted, stalled \
        clients are disconnected, and large requests wait or get 503. The default is at most a quarter of the \
        cgroup's limit, and at least what --max-message needs.
        """,
        default: "512MiB"
    )
    package var maxMemory: ByteCount?

    @Option(
        "Maximum concurrent connections. Additional ones get 503. (default: \(defaultConnectionsMax), or fewer under "
            + "a cgroup's memory limit)",
        valueName: "count"
    )
    package var connectionsMax: Int?

    @Option(
        "Requests or messages per second for each subject of an application's tokens. 0 disables the limit.",
        valueName: "count"
    )
    package var rate = SubjectLimits().rate

    @Option(
        "Maximum streams and long polls for each subject of an application's tokens. 0 disables the limit.",
        valueName: "count"
    )
    package var streamsPerSubject = SubjectLimits().streams

    @Option("The same as --rate for all subjects of a confined application together.", valueName: "count")
    package var ratePerIssuer = SubjectLimits().ratePerIssuer

    @Option(
        """
        A daily allowance for each subject of an application's tokens; repeatable. 0 disables the limit. \
        Unless a token is confined or from an identity provider, the defaults apply only while the cluster runs \
        out of what they protect, and never with --rate 0 or the claim rate. \
        (default: stored=4GiB, keys=100000, schedules=100000, deletions=100000)
        """
    )
    package var quotaPerSubject: [QuotaSetting] = []

    @Option(
        """
        The same for all subjects of one application together. \
        (default: stored=256GiB, keys=50000000, schedules=50000000, deletions=5000000)
        """
    )
    package var quotaPerIssuer: [QuotaSetting] = []

    /// The effective limit. A larger value is capped, not rejected.
    package var contentBytesMax: Int { min(maxMessage.bytes, Self.messageBytesMax) }

    private var memoryMin: ByteCount {
        .mebibytes(APIConfiguration.memoryBytesMin(contentBytesMax: contentBytesMax) >> 20 + 1)
    }

    /// The memory budget for requests. The rest of the cgroup's limit is left for the log, index, connections and
    /// kernel.
    package func memoryBudget(cgroupLimit: Int?) -> Int {
        maxMemory?.bytes ?? max(min(512 << 20, (cgroupLimit ?? .max) / 4), memoryMin.bytes)
    }

    /// By default, the connections that fit beside the budget. A large --max-message needs a budget that is rarely
    /// full, so the budget counts as at most half of the limit.
    func connectionLimit(cgroupLimit: Int?) -> Int {
        guard connectionsMax == nil, let cgroupLimit else { return connectionsMax ?? Self.defaultConnectionsMax }
        let bytes = cgroupLimit - min(memoryBudget(cgroupLimit: cgroupLimit), cgroupLimit / 2)
        return min(Self.defaultConnectionsMax, max(1, bytes / Self.connectionBytes))
    }

    package func apply(to api: inout APIConfiguration) {
        let cgroupLimit = ControlGroup.memoryLimit()
        let budget = memoryBudget(cgroupLimit: cgroupLimit)
        api.contentBytesMax = contentBytesMax
        api.server.connectionsMax = connectionLimit(cgroupLimit: cgroupLimit)
        if connectionsMax == nil, api.server.connectionsMax < Self.defaultConnectionsMax {
            let advice: Logger.Message = "connection limit reduced: raise the memory limit, or set --connections-max"
            Logger(label: "tandem").warning(advice, metadata: ["allowed": "\(api.server.connectionsMax)"])
        }
        api.server.memory = MemoryBudget(limit: budget)
        // One use can fill half of a budget, so small bodies get a quarter as much as the main budget has.
        api.server.smallBodyMemory = MemoryBudget(limit: budget / 2)
        api.server.onMemoryPressure = { ProcessSettings.releaseFreeMemory() }
        (api.subjectLimits.rate, api.subjectLimits.streams) = (rate, streamsPerSubject)
        api.subjectLimits.ratePerIssuer = ratePerIssuer
        api.subjectLimits.quotasPerSubject = quotaPerSubject.amounts
        api.subjectLimits.quotasPerIssuer = quotaPerIssuer.amounts
    }

    package func validate() throws {
        if let maxMemory, maxMemory.bytes < memoryMin.bytes {
            throw ValidationError(
                "--max-memory is too small for the largest request. Set it to at least \(memoryMin.text), or lower "
                    + "--max-message."
            )
        }
        if rate > 1_000_000_000 { throw ValidationError("--rate must be from 0 to 1000000000.") }
        if ratePerIssuer > 1_000_000_000 { throw ValidationError("--rate-per-issuer must be from 0 to 1000000000.") }
        if streamsPerSubject < 0 { throw ValidationError("--streams-per-subject must not be negative.") }
        if maxMessage.bytes < 1 { throw ValidationError("--max-message must be at least 1 byte.") }
        if let connectionsMax, !(1...1_000_000).contains(connectionsMax) {
            throw ValidationError("--connections-max must be between 1 and 1000000.")
        }
    }
}
