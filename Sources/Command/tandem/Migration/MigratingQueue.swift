import FoundationEssentials
import HTTPTypes
import TandemBroker
import TandemClient
import TandemHTTPTransport

/// A consumer of the cluster, and the messages that it has not handled.
struct MigratingQueue {
    let name: String
    /// The settings for the gateway.
    private(set) var settings: TandemConsumer.Settings
    /// Why the gateway does not accept the consumer.
    var refusal: String?
    /// Why the gateway accepts it only without `keep` and `removeHandled`.
    var retentionRefusal: String?
    /// A recipient that the consumer no longer has, although it still has jobs for it.
    private(set) var formerRecipient: String?
    /// By the id of the job.
    private(set) var deadLetters: [UInt64: DeadLetter] = [:]
    /// A gateway can't list dead letters, so every queue gets a recipient for them.
    let deadTo: String

    private let status: TandemConsumer.Status
    private let filter: MessageFilter
    /// The jobs that are leased or wait for a retry.
    private var open: Set<UInt64> = []
    /// The jobs after the consumer's position that are handled. The position is that of its slowest group or priority.
    private var handledAhead: Set<UInt64> = []
    /// The lanes in which `classify` found an unread job. A lane is read in order, so its later jobs are unread too.
    private var unreadLanes: Set<LaneKey> = []

    private static let usualMaxLeased: Int = 1000

    init(_ status: TandemConsumer.Status, in source: TandemClient) async throws {
        self.status = status
        name = status.name
        deadTo = status.settings.deadTo ?? "\(status.name).dead"
        settings = status.settings
        settings.deadTo = deadTo
        // A gateway counts retries as leased, and has a higher default for that reason.
        if settings.maxLeased == Self.usualMaxLeased { settings.maxLeased = nil }
        // Without the sender and the attributes, it can only match more, and so copy more.
        var filter = MessageFilter(recipient: status.settings.recipient)
        filter.recipients = (status.settings.recipients ?? []).map { ExactText($0) }
        filter.recipientPrefix = status.settings.recipientPrefix.map { ExactText($0) }
        self.filter = filter
        for try await job in source.consumer(name).openMessages() {
            let message = job.message
            if !receives(from: message.recipient) { formerRecipient = message.recipient }
            guard job.state == .dead else {
                open.insert(message.id)
                continue
            }
            deadLetters[message.id] = DeadLetter(
                consumer: name,
                id: message.id,
                recipient: message.recipient,
                attempts: job.attempt,
                reason: job.reason
            )
        }
        if formerRecipient == nil, status.unread != 0 { formerRecipient = try await findFormerRecipient(in: source) }
    }

    /// After a cutover, the consumer's earlier filter still selects its older jobs. The settings don't show that one.
    private func findFormerRecipient(in source: TandemClient) async throws -> String? {
        struct Page: Decodable {
            struct Job: Decodable { let recipient: String }

            let messages: [Job]
            let next: String
            let more: Bool
        }
        var target = "/messages?consumer=\(name.percentEncoded())&limit=1000"
        while true {
            let page = try JSONDecoder().decode(Page.self, from: Data(try await source.json(.get, target)))
            if let job = page.messages.first(where: { !receives(from: $0.recipient) }) { return job.recipient }
            guard page.more else { return nil }
            // The link is appended to a node's URL, so anything but a path could change the host.
            guard page.next.hasPrefix("/messages?"), page.next != target else {
                throw TandemError(.unavailable, "the cluster can't list the jobs of \(name) now; try again")
            }
            target = page.next
        }
    }

    /// A gateway would create a draining consumer as a second reader, which repeats the jobs of its replacement.
    var isDraining: Bool { status.draining == true }

    var isForSQS: Bool { settings.labels?.keys.contains { $0.hasPrefix("sqs:") } == true }

    /// Why `create` will have to omit the settings for retention.
    func expectedLoss(skippingCopies: Bool) -> String? {
        guard skippingCopies, settings.removeHandled != nil else { return retentionRefusal }
        return retentionRefusal ?? "it skips messages that NATS would then remove too"
    }

    var summary: String {
        let unread = "\(status.unreadIsLowerBound == true ? "at least " : "")\(status.unread ?? 0) unread"
        return "Queue \(name): \(unread), \(status.leased) leased, \(status.waiting) waiting for a retry, "
            + "\(deadLetters.count) dead; dead letters go to \(deadTo)"
    }

    func receives(from recipient: String) -> Bool { filter.includes(recipient: recipient) }

    /// Whether a message to one of its recipients has yet to run.
    func needs(_ id: UInt64) -> Bool {
        deadLetters[id] == nil && !handledAhead.contains(id) && (id > status.after || open.contains(id))
    }

    /// Finds out whether a job is handled. Call it for the messages of its recipients in order, before `needs`.
    mutating func classify(_ message: Message, in source: TandemClient) async throws(TandemError) {
        guard needs(message.id), !open.contains(message.id), !unreadLanes.contains(message.lane) else { return }
        if try await isHandled(message.id, in: source) {
            handledAhead.insert(message.id)
        } else {
            unreadLanes.insert(message.lane)
        }
    }

    private func isHandled(_ id: UInt64, in source: TandemClient) async throws(TandemError) -> Bool {
        do throws(TandemError) {
            let job = try await source.consumer(name).job(id: id)
            // After a redrive, the job continues as a later message.
            return job.id != id || job.state == .done || job.state == .moved
        } catch {
            guard error.problem?.name == "no-such-message" else { throw error }
            // The consumer's filter excludes the message. Copying it as a job loses nothing.
            return false
        }
    }

    /// Creates the consumer on the gateway, if necessary without the settings for retention.
    ///
    /// - Returns: whether it is new, and why it lacks those settings.
    func create(in target: TandemClient, after id: UInt64) async throws(TandemError) -> (isNew: Bool, loss: String?) {
        do throws(TandemError) {
            return (try await target.consumer(name).create(settings, start: .after(id)).isNew, nil)
        } catch {
            guard ["removeHandled", "keep"].contains(error.problem?.field) else { throw error }
            var plain = settings
            plain.removeHandled = nil
            plain.keep = false
            return (try await target.consumer(name).create(plain, start: .after(id)).isNew, error.message)
        }
    }
}
