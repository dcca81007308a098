import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

/// What a cluster has, and which of it a gateway can't take over.
struct MigrationPlan {
    /// What every move changes.
    static let notes: [String] = [
        "Messages get new IDs and timestamps. The attributes \(Migration.idAttribute) and "
            + "\(Migration.timestampAttribute) have the old ones.",
        "An old ID finds no message, job, result or schedule on a gateway. Let callers get their results first.",
        "Idempotency keys stay behind, so a send that is retried across the move is stored twice.",
        "Leases end, and the totals of queues and the states of their jobs stay behind.",
    ]

    var queues: [MigratingQueue] = []
    /// What `--force` leaves behind.
    private(set) var obstacles: [String] = []
    /// Only `--secret-rotated` removes this one, so that neither flag turns off the other's check.
    private(set) var revocationObstacle: String?
    let usesBatches: Bool
    let movesSchedules: Bool
    /// All IDs of the gateway are greater.
    let idsAbove: UInt64

    init(from source: TandemClient, to target: TandemClient, _ gateway: GatewayStatus, isSecretRotated: Bool)
        async throws
    {
        usesBatches = gateway.partitions.allSatisfy { $0.batches == true }
        movesSchedules = gateway.partitions.allSatisfy { $0.schedules == true }
        idsAbove = gateway.partitions.map { $0.idsAbove ?? 0 }.min() ?? 0
        for try await status in source.consumers() { queues.append(try await MigratingQueue(status, in: source)) }
        checkQueues()
        try await tryQueues(on: target)
        try await checkIDs(of: source)
        if !isSecretRotated { try await checkRevocations(of: source) }
        if !movesSchedules {
            let count = try await source.scheduledMessages().reduce(0) { count, _ in count + 1 }
            if count > 0 {
                obstacles.append("\(count) scheduled messages, which require a gateway's --upgrade-streams")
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

    /// Finds the obstacles that a gateway can't see in a queue's settings.
    private mutating func checkQueues() {
        for (index, queue) in queues.enumerated() {
            if queue.isDraining { refuse(index, because: "it is draining. Let it finish, and remove it.") }
            if queue.isForSQS { obstacles.append("the SQS clients of \(queue.name), because gateways lack that API") }
            if let recipient = queue.formerRecipient {
                obstacles.append(
                    "the jobs of the queue \(queue.name) for its former recipient \(recipient). Let it finish them."
                )
            }
        }
    }

    private mutating func refuse(_ index: Int, because reason: String) {
        queues[index].refusal = reason
        obstacles.append("the queue \(queues[index].name), though its jobs and dead letters are copied: \(reason)")
    }

    /// A gateway recognizes a position from the cluster only if it is below all of its own IDs.
    private mutating func checkIDs(of source: TandemClient) async throws {
        let latest = try await source.latestID()
        guard latest > 0, idsAbove <= latest else { return }
        // A round number, with space for the messages that arrive until the day of the move.
        let suggestion = "1" + String(repeating: "0", count: min(max(String(latest).count + 1, 9), 15))
        obstacles.append(
            "the positions of readers. The cluster's IDs reach \(latest), and the gateway uses such IDs too, so a "
                + "reader that resumes would skip messages. Delete the empty streams, and start the gateways with "
                + "--ids-above \(suggestion)."
        )
    }

    private mutating func checkRevocations(of source: TandemClient) async throws(TandemError) {
        let revocations: [TokenRevocation]
        do throws(TandemError) {
            revocations = try await source.revocations()
        } catch {
            guard TandemError.refusalNames.contains(error.problem?.name) else { throw error }
            if error.isAccessFailure { obstacles.append("revocations, which the token can't read") }
            return
        }
        guard let latest = revocations.max(by: { $0.through < $1.through }) else { return }
        let time = Timestamp(millisecondsSinceEpoch: latest.through * 1000)
        let tokens = latest.subject.map { "\($0) of \(latest.issuer)" } ?? "the issuer \(latest.issuer)"
        revocationObstacle =
            "revocations (\(revocations.count), the latest for \(tokens) at \(time)). Gateways have none, so revoked "
            + "tokens would work again. Rotate the secret, unless you have since then: the tokens work until tandem "
            + "secret drop has reached the gateways. For an identity provider, wait until the tokens have expired; "
            + "if it is revoked, omit it on the gateways. Then add --secret-rotated."
    }

    /// Asks the gateway itself, by creating the queues and removing them again. They exist together, because NATS
    /// limits their number.
    private mutating func tryQueues(on target: TandemClient) async throws {
        var created: [TandemConsumer] = []
        var failure: (any Error)?
        do {
            for (index, queue) in queues.enumerated() where queue.refusal == nil {
                guard try await create(index, in: target) else { continue }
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

    /// Returns whether the gateway accepts the queue.
    private mutating func create(_ index: Int, in target: TandemClient) async throws -> Bool {
        let result: (isNew: Bool, loss: String?)
        do throws(TandemError) {
            result = try await queues[index].create(in: target, after: 0)
        } catch {
            guard error.problem?.status == 422 else { throw error }
            refuse(index, because: error.message)
            return false
        }
        guard result.isNew else { throw Self.conflict("the queue \(queues[index].name)") }
        queues[index].retentionRefusal = result.loss
        return true
    }

    private static func conflict(_ thing: String) -> CommandFailure {
        let message = "the gateway already has \(thing). Move into empty streams, without queues."
        return CommandFailure(status: .refused, message: PlainText.line(message))
    }
}
