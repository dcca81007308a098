import Dispatch
import Logging
import Threads

/// Creates the streams that are missing, and checks the others. It retries until NATS is ready.
struct StreamSetup: Sendable {
    enum Progress {
        case waiting(reason: String)
        case done
        case failed(SetupError)
    }

    let client: NATSClient
    let partitions: Int
    let logger: Logger
    let report: @Sendable (Progress) -> Void

    /// The JetStream errors that waiting can't resolve, and their remedies.
    private static let remedies = [
        10039: "enable JetStream for the NATS account", 10076: "enable JetStream on the NATS servers",
        10074: "run a cluster of at least three NATS servers", 10065: "use another NATS account",
        10027: "raise the account's stream limit, or lower --partitions",
        10113: "lift the account's max_bytes_required",
    ]

    private static let noPeers: Int = 10005
    /// A new NATS 2.10 cluster sometimes forms without one of its servers, and does not recover by itself.
    private static let noPeersAdvice: String =
        "Start at least three NATS servers with JetStream and free storage. If they are running, restart each in turn."

    /// Sets up the partitions in order, so that a wrong partition count is detected before any stream is created.
    func run(from number: Int = 0) {
        guard number < partitions else { return report(.done) }
        let wanted = StreamConfiguration(Partition(number: number), of: partitions)
        call("INFO", [], for: wanted, number) { reply in
            guard reply.error?.errCode == APIReply.Failure.streamNotFound else { return check(reply, wanted, number) }
            do {
                call("CREATE", try wanted.apiJSON(), for: wanted, number) { reply in
                    if reply.error == nil { logger.notice("created a stream", metadata: ["stream": "\(wanted.name)"]) }
                    check(reply, wanted, number)
                }
            } catch {
                report(.failed(SetupError("can't encode the settings of \(wanted.name): \(error)")))
            }
        }
    }

    private func call(
        _ operation: String,
        _ body: [UInt8],
        for stream: StreamConfiguration,
        _ number: Int,
        then next: @escaping @Sendable (APIReply) -> Void
    ) {
        client.request("$JS.API.STREAM.\(operation).\(stream.name)", body, until: .now + .seconds(3)) { result in
            if let reply = (try? result.get()).flatMap(APIReply.init) { return next(reply) }
            let reason = "JetStream does not respond. Check that it is enabled, has a quorum, and permits this user."
            retry(number, because: reason)
        }
    }

    private func check(_ reply: APIReply, _ wanted: StreamConfiguration, _ number: Int) {
        guard let config = reply.config, reply.error == nil else {
            let reason = reply.error?.description ?? "an unexpected reply"
            guard let remedy = reply.error?.errCode.flatMap({ Self.remedies[$0] }) else {
                let advice = reply.error?.errCode == Self.noPeers ? Self.noPeersAdvice : "Check its servers."
                return retry(number, because: "NATS can't provide the stream \(wanted.name) yet: \(reason). \(advice)")
            }
            return report(.failed(SetupError("can't create the stream \(wanted.name) (\(reason)): \(remedy)")))
        }
        do { try config.check(against: wanted) } catch { return report(.failed(error)) }
        run(from: number + 1)
    }

    private func retry(_ number: Int, because reason: String) {
        if client.isConnected { report(.waiting(reason: reason)) }
        DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(250)) { run(from: number) }
    }
}
