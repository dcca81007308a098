import Foundation
import TandemClient

/// `queue-worker BATCH URL...` works the consumer `jobs` until it is killed. For each delivery, it prints the job and
/// the stamp of its lease, and acknowledges with a result that has the same text.
///
/// `queue-worker scenario QUEUE CONCURRENCY GRACE` runs ``ScenarioWorker`` instead,
/// `queue-worker subscribe RECIPIENT AFTER TIMEOUT [KEEP_ALIVE]` runs ``ScenarioSubscriber``,
/// `queue-worker call OPERATION NAME TIMEOUT` runs ``SingleCall``, and
/// `queue-worker typed|enqueue QUEUE URL` runs ``TypedWorker``.
@main
enum QueueWorker {
    static func main() async throws {
        let words = CommandLine.arguments
        if words.count == 5, words[1] == "scenario", let concurrency = Int(words[3]), let grace = Double(words[4]) {
            return await ScenarioWorker.run(queue: words[2], concurrency: concurrency, grace: grace)
        }
        if words.count >= 5, words[1] == "subscribe" { return try await ScenarioSubscriber.run(Array(words[2...])) }
        if words.count == 5, words[1] == "call", let timeout = Double(words[4]) {
            return await SingleCall.run(words[2], name: words[3], timeout: timeout)
        }
        if words.count == 4, ["typed", "enqueue"].contains(words[1]) {
            var configuration = TandemClient.Configuration()
            configuration.token = ProcessInfo.processInfo.environment["TANDEM_TOKEN"]
            configuration.authoritiesFile = ProcessInfo.processInfo.environment["TANDEM_CA"]
            let queue = TandemClient(urls: [words[3]], configuration: configuration).consumer(words[2])
            return try await words[1] == "typed" ? TypedWorker.work(queue) : TypedWorker.enqueue(on: queue)
        }
        let jobs = TandemClient(urls: Array(CommandLine.arguments.dropFirst(2))).consumer("jobs")
        guard let batch = Int(CommandLine.arguments[1]), batch > 1 else {
            return try await jobs.workAndSend(.init(concurrency: 2)) { [handle($0)] }
        }
        while true {
            do throws(TandemError) {
                var deliveries = try await jobs.lease(max: batch, wait: .seconds(5))
                while !deliveries.isEmpty {
                    deliveries = try await jobs.ackAndLease(deliveries, sending: deliveries.map(handle), max: batch)
                }
            } catch {
                guard error.code != .rejected || error.problem?.name == "lease-lost" else { throw error }
            }
        }
    }

    private static func handle(_ delivery: TandemConsumer.Delivery) -> OutgoingMessage {
        // Stamps increase with every lease. Attempts don't, because one that a failover interrupts is not counted.
        let stamp: Int? = delivery.lease.split(separator: "-").last.flatMap { Int($0, radix: 16) }
        let line = "\(delivery.message.content) \(stamp.map(String.init) ?? delivery.lease)\n"
        // Unbuffered, so that the line survives SIGKILL.
        precondition(write(STDOUT_FILENO, line, line.utf8.count) == line.utf8.count, "can't record the delivery")
        return OutgoingMessage(sender: "worker", recipient: "results", content: line)
    }
}
