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
        for try await status in source.consumers() { queues.append(try await MigratingQueue(status, in: source)) }
        try await tryQueues(on: target)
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

    /// Asks the gateway itself, by creating the queues and removing them again. They exist together, because NATS
    /// limits their number.
    private mutating func tryQueues(on target: TandemClient) async throws {
        var created: [TandemConsumer] = []
        var failure: (any Error)?
        do {
            for (index, queue) in queues.enumerated() {
                if let refusal = try await Self.create(queue, in: target) {
                    queues[index].refusal = refusal
                    obstacles.append("the queue \(queue.name), though its jobs and dead letters are copied: \(refusal)")
                    continue
                }
                let consumer = target.consumer(queue.name)
                created.append(consumer)
                // The queue will start after the history that is copied, and so would skip these.
                let backlog = try await consumer.status().unread
                guard backlog == 0 else { throw Self.conflict("messages for the queue \(queue.name)") }
            }
        } catch {
            failure = error
        }
        for consumer in created { try await consumer.remove() }
        if let failure { throw failure }
    }

    /// Returns why the gateway refuses the queue.
    private static func create(_ queue: MigratingQueue, in target: TandemClient) async throws -> String? {
        let isNew: Bool
        do throws(TandemError) {
            isNew = try await queue.create(in: target, after: 0).isNew
        } catch {
            guard error.problem?.status == 422 else { throw error }
            return error.message
        }
        guard isNew else { throw conflict("the queue \(queue.name)") }
        return nil
    }

    private static func conflict(_ thing: String) -> CommandFailure {
        let message = "the gateway already has \(thing). Move into empty streams, without queues."
        return CommandFailure(status: .refused, message: PlainText.line(message))
    }
}
