import HTTPTypes
import TandemAPI

// A queue's recipient can differ from its name, and after a rename or a split, its jobs belong to another queue.
extension TandemConsumer {
    /// A job can go to the last known recipient, so a refresh must not delay it for long.
    private static let refreshTimeout = Duration.seconds(1)
    /// A load balancer may pass some requests to a node that is down, so one failure does not show a blocked path.
    private static let blockedReads = 4

    /// Performs a call that returns the consumer, and remembers its recipients.
    func status(from call: Call) async throws(TandemError) -> Status {
        let status: Status = try await client.result(of: call)
        client.queues.update(name) { $0.filter = status.settings.filter }
        return status
    }

    /// The recipient whose messages reach this queue.
    func recipientOfJobs() async throws(TandemError) -> String {
        if client.queues.claimRead(of: name) { try await readRecipients() }
        guard let filter = client.queues[name]?.filter, filter.selectsRecipients, !filter.names(name) else {
            return name
        }
        if let recipients = filter.recipients, recipients.count == 1 { return recipients[0] }
        let selection = filter.recipients?.joined(separator: ", ") ?? "\(filter.recipientPrefix ?? "")…"
        throw TandemError(
            .rejected,
            "the queue \(name) gets the messages to \(selection), so enqueue can't choose a recipient; "
                + "send OutgoingMessage(sender:recipient:job:) instead"
        )
    }

    /// The sender of a job whose caller has named none. Call `recipientOfJobs` first, which reads the queue.
    func defaultSender() throws(TandemError) -> String {
        guard let sender = client.queues[name]?.filter?.sender, !sender.utf8.elementsEqual(name.utf8) else {
            return name
        }
        throw TandemError(.rejected, "the queue \(name) gets only the messages from \(sender); pass that as the sender")
    }

    private func readRecipients() async throws(TandemError) {
        let isKnown = client.queues[name] != nil
        let timeout = isKnown ? min(Self.refreshTimeout, client.configuration.timeout) : nil
        do throws(TandemError) {
            if isKnown { try await readFilter(timeout: timeout) } else { try await readUnlessBlocked() }
        } catch {
            // The token may lack the scope, or the queue may not exist yet. The send reports any other cause.
            let isHidden = error.code == .rejected && !error.mayBeFromProxy
            guard isKnown || isHidden else { throw error }
        }
        client.queues.update(name) { _ in }
    }

    private func readFilter(timeout: Duration? = nil) async throws(TandemError) {
        func read(_ target: String) -> Call {
            var call = Call(.get, target, isWrite: false)
            call.failsAtProxy = true
            call.timeout = timeout
            return call
        }
        do throws(TandemError) {
            _ = try await status(from: read(path))
        } catch {
            guard error.problem?.name == "no-such-consumer" else { throw error }
            let found = try await recipients(from: read(path + "/recipients"))
            client.queues.update(name) { $0.filter = found.filter }
        }
    }

    /// A removed queue keeps its recipients if another queue has replaced it.
    private func recipients(from call: Call) async throws(TandemError) -> QueueRecipients {
        do throws(TandemError) {
            return try await client.result(of: call)
        } catch {
            guard let former = error.problem?.formerFilter else { throw error }
            return former
        }
    }

    /// A proxy may pass only sends. An outage must not look like that, or a renamed queue would miss jobs.
    private func readUnlessBlocked() async throws(TandemError) {
        for failures in 0...Self.blockedReads {
            if failures == 1 { try await waitUntilSendsArrive() }
            do throws(TandemError) {
                return try await readFilter()
            } catch {
                guard error.mayBeFromProxy else { throw error }
            }
        }
    }

    /// Only a node responds to an empty message with a problem.
    private func waitUntilSendsArrive() async throws(TandemError) {
        var call = Call(.post, "/messages", isWrite: false)
        call.body = Array("{}".utf8)
        do throws(TandemError) {
            _ = try await client.perform(call)
        } catch {
            guard error.code == .rejected, error.problem?.isFromTandem == true else { throw error }
        }
    }

    /// A job's state in one queue.
    typealias LocatedJob = (job: Job, queue: TandemConsumer)

    /// Returns a job that was enqueued here, and the queue that has it. Throws if several other queues have it, because
    /// any of them may be a mere observer.
    func locateJob(id: UInt64, wait: Duration = .zero) async throws(TandemError) -> LocatedJob {
        let places = try await locateJobInAllQueues(id: id, wait: wait)
        guard places.count == 1 else { throw ambiguity(of: id, among: places) }
        return places[0]
    }

    /// Returns the job in this queue, or else in each other queue of its recipient. Throws if no queue has it.
    func locateJobInAllQueues(id: UInt64, wait: Duration = .zero) async throws(TandemError) -> [LocatedJob] {
        let missing: TandemError
        do throws(TandemError) {
            return [(try await job(id: id, wait: wait), self)]
        } catch {
            guard error.isJobMissing else { throw error }
            missing = error
        }
        if let successor = client.queues[name]?.successor, let found = try await find(id, in: successor, wait: wait) {
            return [found]
        }
        var places: [LocatedJob] = []
        for other in try await queuesWithTheSameRecipient() {
            if let found = try await find(id, in: other, wait: .zero) { places.append(found) }
        }
        if places.count > 1 { return places }
        if let owner = places.first?.queue.name, let found = try await find(id, in: owner, wait: wait) {
            client.queues.update(name) { $0.successor = owner }
            return [found]
        }
        let remedy = "If the queue was renamed or split, use the name of the queue that now gets its jobs."
        throw TandemError(missing.code, "\(missing.message) \(remedy)", problem: missing.problem)
    }

    func ambiguity(of id: UInt64, among places: [LocatedJob]) -> TandemError {
        let owners = places.map { $0.queue.name }.joined(separator: ", ")
        let cause = "job \(id) is not in \(name), but in each of \(owners)"
        return TandemError(.rejected, "\(cause); use the name of the queue that you mean")
    }

    private func find(_ id: UInt64, in name: String, wait: Duration) async throws(TandemError) -> LocatedJob? {
        let queue = client.consumer(name)
        do throws(TandemError) {
            return (try await queue.job(id: id, wait: wait), queue)
        } catch {
            guard error.isJobMissing || error.problem?.status == 403 else { throw error }
            return nil
        }
    }

    /// Returns none if the recipient is ambiguous, or the token can't list queues.
    private func queuesWithTheSameRecipient() async throws(TandemError) -> [String] {
        var names: [String] = []
        do throws(TandemError) {
            let recipient = try await recipientOfJobs()
            var next: Call? = Call(.get, "/consumers?limit=1000", isWrite: false)
            while let call = next {
                let page: Listing<Status> = try await client.listing(call)
                names += page.items.filter { $0.name != name && $0.settings.filter.names(recipient) }.map(\.name)
                next = page.next
            }
        } catch {
            guard error.code == .rejected else { throw error }
        }
        return names
    }
}

extension QueueRecipients {
    fileprivate var filter: ReadFilter {
        ReadFilter(recipients: recipients ?? recipient.map { [$0] }, recipientPrefix: recipientPrefix, sender: sender)
    }
}

extension ReadFilter {
    fileprivate var selectsRecipients: Bool { recipients != nil || recipientPrefix != nil }

    /// Whether the filter selects this recipient explicitly. Names are compared byte by byte.
    fileprivate func names(_ recipient: String) -> Bool {
        if let recipientPrefix { return recipient.utf8.starts(with: recipientPrefix.utf8) }
        return recipients?.contains { $0.utf8.elementsEqual(recipient.utf8) } ?? false
    }
}

extension TandemError {
    fileprivate var isJobMissing: Bool { ["no-such-message", "no-such-consumer"].contains(problem?.name) }
}
