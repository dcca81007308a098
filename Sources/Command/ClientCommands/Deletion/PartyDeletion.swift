import TandemBroker
import TandemClient
import TandemCommandSupport

/// Deletes the scheduled and stored messages of one name, and reports what else has that name.
struct PartyDeletion {
    let party: TandemClient.Party
    let client: TandemClient

    private var name: ExactText { ExactText(party.name) }
    private var scope: String { "\(party.includesSent ? "from and to" : "to") \(PlainText.line(party.name))" }

    /// A narrower token would silently leave the messages that it can't delete.
    func requireAdmin() async throws {
        do throws(TandemError) {
            _ = try await client.revocations()
        } catch {
            guard error.problem?.name == "not-on-this-engine" else { throw error }
            throw CommandFailure(status: .refused, message: "a gateway can't delete messages; use the NATS tools")
        }
    }

    func describeMessages() async throws -> String {
        var scheduled: Set<UInt64> = []
        for try await entry in client.scheduledMessages(recipient: party.name) { scheduled.insert(entry.id) }
        if party.includesSent {
            for try await entry in client.scheduledMessages(sender: party.name) { scheduled.insert(entry.id) }
        }
        let readable = try await client.countMessages(of: party)
        return "\(readable) readable and \(scheduled.count) scheduled messages \(scope), and any hidden or moved ones"
    }

    /// Returns the index through which the nodes must erase, and whether any message had the name.
    func run() async throws -> (index: UInt64, hasMatched: Bool) {
        let progress = SearchProgress()
        var cancelled = 0
        var deleted = 0
        var leaseEnds: [Timestamp] = []
        let index: UInt64
        do throws(TandemError) {
            defer { progress.clear() }
            // Cancel first, because a schedule that becomes due meanwhile is then among the stored messages.
            cancelled += try await client.cancelScheduled(recipient: party.name)
            if party.includesSent { cancelled += try await client.cancelScheduled(sender: party.name) }
            index = try await client.deleteMessages(of: party) { count, leasedUntil in
                deleted += count
                if let leasedUntil { leaseEnds.append(leasedUntil) }
                progress.show("Deleted \(deleted) messages")
            }
        } catch {
            // Earlier requests may have succeeded, so the status must not claim that nothing changed.
            let advice = "Some messages may already be deleted. Run the command again."
            try printRunningJobs(until: leaseEnds.max())
            let status: ExitStatus = error.code == .rejected ? .refused : .uncertain
            throw CommandFailure(status: status, message: "\(error.message)\n\(advice)")
        }
        try StandardOutput.print("Deleted \(deleted) stored and \(cancelled) scheduled messages \(scope).")
        try printRunningJobs(until: leaseEnds.max())
        let hasMatched = deleted + cancelled > 0
        if !hasMatched {
            try StandardOutput.print("No message matched. Names are compared byte by byte, so check case and spelling.")
        }
        return (index, hasMatched)
    }

    /// A worker learns of the deletion only when it next extends or ends its lease.
    private func printRunningJobs(until end: Timestamp?) throws {
        guard let end else { return }
        try StandardOutput.print(
            "A deleted job was running, and its worker may still send messages. "
                + "Repeat the deletion once its lease has ended, at \(end)."
        )
    }

    func printLeftovers() async throws {
        for try await queue in client.consumers() {
            let settings = queue.settings
            guard hasName([queue.name, settings.recipient, settings.sender] + (settings.recipients ?? [])) else {
                continue
            }
            try StandardOutput.print("The queue \(PlainText.line(queue.name)) still has this name.")
        }
        for try await recurring in client.recurringMessages() {
            guard hasName([recurring.name, recurring.message.recipient, recurring.message.sender]) else { continue }
            try StandardOutput.print("The recurring message \(PlainText.line(recurring.name)) still has this name.")
        }
    }

    private func hasName(_ names: [String?]) -> Bool { names.contains { $0.map { ExactText($0) } == name } }
}
