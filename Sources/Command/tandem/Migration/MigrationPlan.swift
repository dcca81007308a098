import TandemClient
import TandemCommandSupport
import TandemHTTPAPI
import TandemNodeAPI

/// What a cluster has, and which of it a gateway can't take over.
struct MigrationPlan {
    var queues: [MigratingQueue] = []
    private(set) var obstacles: [String] = []
    let usesBatches: Bool
    let movesSchedules: Bool

    init(from source: TandemClient, to target: TandemClient, _ gateway: GatewayStatus) async throws {
        usesBatches = gateway.partitions.allSatisfy { $0.batches == true }
        movesSchedules = gateway.partitions.allSatisfy { $0.schedules == true }
        for try await status in source.consumers() {
            var queue = try await MigratingQueue(status, in: source)
            queue.refusal = try await Self.refusal(of: queue, by: target)
            if let refusal = queue.refusal {
                obstacles.append("the queue \(queue.name), though its jobs and dead letters are copied: \(refusal)")
            }
            queues.append(queue)
        }
        if !movesSchedules {
            let count = try await source.scheduledMessages().reduce(0) { count, _ in count + 1 }
            if count > 0 {
                obstacles.append("\(count) scheduled messages, which require streams of NATS 2.12 or newer")
            }
        }
        let setup = try await ClusterSetup(reading: source)
        for kind in ResourceKind.allCases where kind != .consumer {
            if let refusal = setup.refusals[kind], refusal.isAccessFailure {
                obstacles.append("\(kind.section), which the token can't read")
            }
            for (name, settings) in setup.all(kind) {
                let isUnset = kind == .policy && kind.withoutDefaults(settings, name: name).members?.isEmpty != false
                if !isUnset { obstacles.append(name.isEmpty ? kind.section : "\(name) in \(kind.section)") }
            }
        }
    }

    /// Asks the gateway itself, by creating the queue and removing it again.
    private static func refusal(of queue: MigratingQueue, by target: TandemClient) async throws -> String? {
        func conflict(_ thing: String) -> CommandFailure {
            let message = "the gateway already has \(thing). Move into empty streams, without queues."
            return CommandFailure(status: .refused, message: PlainText.line(message))
        }
        let isNew: Bool
        do throws(TandemError) {
            isNew = try await queue.create(in: target, after: 0).isNew
        } catch {
            guard error.problem?.status == 422 else { throw error }
            return error.message
        }
        guard isNew else { throw conflict("the queue \(queue.name)") }
        let backlog = try await target.consumer(queue.name).status().unread
        try await target.consumer(queue.name).remove()
        // The queue will start after the history that is copied, and so would skip these.
        guard backlog == 0 else { throw conflict("messages for the queue \(queue.name)") }
        return nil
    }
}
