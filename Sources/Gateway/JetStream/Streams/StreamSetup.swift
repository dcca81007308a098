import Dispatch
import Logging
import TandemCoding
import TandemThreads

/// Creates the streams that are missing, and checks the others. It retries until NATS is ready.
struct StreamSetup: Sendable {
    enum Progress {
        case waiting(reason: String)
        case done(hasAttemptStream: Bool)
        case failed(SetupError)
    }

    let client: NATSClient
    let partitions: Int
    /// Whether to enable batches, schedules and TTLs in existing streams.
    let upgrades: Bool
    /// The option `--ids-above`.
    let idsAbove: UInt64?
    let logger: Logger
    let report: @Sendable (Progress) -> Void

    private static let streamLimit: Int = 10027
    /// The JetStream errors that waiting can't resolve, and their remedies.
    private static let remedies = [
        10039: "enable JetStream for the NATS account", 10076: "enable JetStream on the NATS servers",
        10074: "run a cluster of at least three NATS servers", 10065: "use another NATS account",
        streamLimit: "raise the account's stream limit to one more than --partitions",
        10113: "lift the account's max_bytes_required",
    ]

    /// Too few servers for a stream, or for a first election.
    private static let noPeers: [Int?] = [10005, 10008]
    private static let noPeersAdvice: String = "Start at least three NATS servers with JetStream and free storage."

    /// Sets up the partitions in order, so that a wrong partition count is detected before any of them is created.
    func run() {
        Task {
            do throws(SetupError) {
                // Its reply tells the version of NATS, so that an old one gets no partition without the features below.
                let attempts = try await provideAttemptStream()
                if let attempts { try ServerVersions.requireSupported(by: attempts.config) }
                for number in 0..<partitions {
                    let wanted = StreamConfiguration(Partition(number: number), of: partitions)
                    var new = wanted
                    new.firstSeq = idsAbove.map(Partition.firstSequence(above:))
                    (new.allowAtomic, new.allowMsgSchedules, new.allowMsgTtl) = (true, true, true)
                    // New streams are checked too, because NATS ignores settings that it does not know.
                    let stream = try await provide(new)
                    try stream.config.check(against: wanted)
                    guard stream.config.unusedThrough >= new.unusedThrough else { throw Self.lowIDs(in: new.name) }
                    if upgrades, !stream.config.isUpgraded { try await upgrade(stream) }
                }
                report(.done(hasAttemptStream: attempts != nil))
            } catch {
                report(.failed(error))
            }
        }
    }

    private static func lowIDs(in stream: String) -> SetupError {
        SetupError(
            "the IDs of the stream \(stream) start below --ids-above, and can't change: omit the option, or, if the "
                + "streams hold nothing that you need, delete them and start again"
        )
    }

    private typealias Stream = (config: StreamConfiguration, reply: [UInt8])

    /// Nil if the account allows no further stream. Existing partitions may fill its limit, and work without this one.
    private func provideAttemptStream() async throws(SetupError) -> Stream? {
        do { return try await provide(.attempts) } catch {
            // `--ids-above` needs this stream's reply, which shows whether NATS is new enough.
            guard error.code == Self.streamLimit, idsAbove == nil else { throw error }
            return nil
        }
    }

    /// Finds or creates a stream.
    private func provide(_ wanted: StreamConfiguration) async throws(SetupError) -> Stream {
        guard let body = try? wanted.apiJSON() else { preconditionFailure("the settings are plain values") }
        while true {
            var result = await call("INFO.\(wanted.name)")
            if result?.reply.error?.errCode == APIReply.Failure.streamNotFound {
                result = await call("CREATE.\(wanted.name)", body)
                if let result, result.reply.error == nil {
                    logger.notice("created a stream", metadata: ["stream": "\(wanted.name)"])
                }
            }
            guard let (reply, data) = result else {
                await pause(
                    "JetStream does not respond. Check that it is enabled, has a quorum, and permits this user."
                )
                continue
            }
            if let config = reply.config, reply.error == nil { return (config, data) }
            let reason = reply.error?.description ?? "an unexpected reply"
            if let code = reply.error?.errCode, let remedy = Self.remedies[code] {
                throw SetupError("can't create the stream \(wanted.name) (\(reason)): \(remedy)", code: code)
            }
            let advice = Self.noPeers.contains(reply.error?.errCode) ? Self.noPeersAdvice : "Check its servers."
            await pause("NATS can't provide the stream \(wanted.name) yet: \(reason). \(advice)")
        }
    }

    private func upgrade(_ stream: Stream) async throws(SetupError) {
        let name = stream.config.name
        guard case .object(let members)? = try? JSONScanner.document(stream.reply, membersMax: 32),
            case .object(let config)? = members.first(where: { $0.name == "config" })?.value
        else { throw SetupError("can't upgrade the stream \(name), because NATS has sent unreadable settings") }
        // Extend the text, so that the operator's settings stay. Of two members with one name, NATS uses the last.
        let features = #","allow_atomic":true,"allow_msg_schedules":true,"allow_msg_ttl":true}"#
        let body: [UInt8] = config.dropLast() + features.utf8
        let reply = await call("UPDATE.\(name)", body)?.reply
        guard reply?.config?.isUpgraded == true else {
            let reason = reply?.error?.description ?? "no reply"
            throw SetupError(
                "can't upgrade the stream \(name) (\(reason)): check that the NATS user may update streams"
            )
        }
        logger.notice("enabled batches, schedules and TTLs", metadata: ["stream": "\(name)"])
    }

    private func call(_ operation: String, _ body: [UInt8] = []) async -> (reply: APIReply, data: [UInt8])? {
        let result = await client.data(from: "$JS.API.STREAM.\(operation)", body, until: .now + .seconds(3))
        guard case .success(let data) = result else { return nil }
        return APIReply(apiJSON: data).map { ($0, data) }
    }

    private func pause(_ reason: String) async {
        if client.isConnected { report(.waiting(reason: reason)) }
        await NATSClient.pause(.milliseconds(250))
    }
}
