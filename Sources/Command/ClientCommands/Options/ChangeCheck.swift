import ArgumentParser
package import TandemBroker
package import TandemClient
import TandemCommandSupport
import TandemSharedAPI

/// Previews each write of a command, and prints what it would do to jobs. On a terminal, it asks before a harmful one.
struct ChangeCheck: ParsableArguments, WriteCheck {
    /// These notices usually mean a mistake.
    private static let seriousNotices: Set<String> = [
        "no-filter", "dead-to-covered", "outdated-content", "collapse", "draining", SetupPreview.Notice.workersPolling,
    ]

    @Flag(help: "On a terminal, don't ask before a change that loses or repeats jobs.")
    var yes = false

    func check(_ write: PlannedWrite, using client: TandemClient) async throws(TandemError) -> Bool {
        try await check(write, using: client) { _ in }
    }

    /// - Parameter review: throws to rule out the write. It gets the result of `SetupPreview.ifAvailable`.
    func check(
        _ write: PlannedWrite,
        using client: TandemClient,
        review: (SetupPreview?) async throws(TandemError) -> Void
    ) async throws(TandemError) -> Bool {
        let preview: SetupPreview?
        do throws(TandemError) {
            preview = try await SetupPreview.ifAvailable(of: [write], using: client)
        } catch {
            // The write itself will be refused too, and its caller knows what to do then.
            guard error.code == .rejected else { throw error }
            return false
        }
        try await review(preview)
        let atRisk: Set<ExactText> = preview?.queues(withNotice: SetupPreview.Notice.oldMessages) ?? []
        if let other = atRisk.sorted().first(where: { !write.addresses(queue: $0.text) }) {
            throw await Self.refusal(ofReturnTo: other.text, using: client)
        }
        preview?.writeWarnings()
        if write.isRemoval, let preview, preview.undelivered > 0 {
            let remedy = "To drop them, use tandem queue purge while the queue exists."
            StandardError.write("The jobs return if a worker creates the queue again. \(remedy)")
        }
        guard !yes, StandardInput.isInteractive, preview.map(Self.needsConsent) ?? write.isRemoval else { return false }
        guard (try? StandardInput.confirms("Continue?")) == true else {
            throw TandemError(.rejected, "the change was not confirmed, so it was not made")
        }
        return preview.map { $0.undelivered > 0 || $0.isLowerBound } ?? false
    }

    /// A draining queue takes back the jobs of its replacement, and this write can't name its cleanup.
    private static func refusal(ofReturnTo queue: String, using client: TandemClient) async -> TandemError {
        // The policy only improves the message, and reading it needs another scope.
        let age = try? await client.retention().maxAge
        let cause =
            "the queue \(PlainText.line(queue)) would take back messages that are older than a day, and delete them "
            + "once they are handled. Change its cleanup first, and set it back afterwards if they are jobs:"
        let command = "tandem queue set \(queue.shellWord) --remove-handled \(age?.shortForm ?? "off")"
        return TandemError(.rejected, "\(cause)\n  \(command)")
    }

    private static func needsConsent(_ preview: SetupPreview) -> Bool {
        !preview.effects.isEmpty || preview.isLowerBound
            || preview.notices.contains { seriousNotices.contains($0.name) }
    }
}

extension SetupPreview {
    /// Says so and returns nil if the cluster has no preview. One that fails is a lower bound.
    ///
    /// - Throws: if the cluster is unavailable, or would refuse the token or one of the writes.
    package static func ifAvailable(of writes: [PlannedWrite], wait: Duration = .zero, using client: TandemClient)
        async throws(TandemError) -> SetupPreview?
    {
        do throws(TandemError) {
            return try await client.preview(writes, wait: wait)
        } catch {
            guard error.code != .unavailable, error.problem?.position == nil, error.problem?.status != 401 else {
                throw error
            }
            let isUnsupported = TandemError.refusalNames.contains(error.problem?.name)
            let cause = error.problem?.name == "not-on-this-engine" ? "the server is a gateway" : error.message
            StandardError.write("Warning: can't count what this change does to jobs: \(PlainText.line(cause))")
            var unknown = SetupPreview()
            unknown.isLowerBound = true
            return isUnsupported ? nil : unknown
        }
    }

    /// False for the lower bound that `ifAvailable` returns in place of a preview that has failed.
    package var isFromCluster: Bool { lastMessage != nil }

    /// The queues that the notices with this name are about.
    package func queues(withNotice name: String) -> Set<ExactText> {
        Set(notices.filter { $0.name == name }.compactMap(\.consumer).map { ExactText($0) })
    }

    package func writeWarnings() {
        var sentences = effects.map(\.detail)
        let unlisted = undelivered + repeated + unprotected - effects.reduce(0) { $0 + $1.count }
        if unlisted > 0 { sentences.append("\(unlisted) more messages are affected in these ways.") }
        if isLowerBound, effects.isEmpty { sentences.append("The cluster could not check all affected messages.") }
        for sentence in sentences + notices.map(\.detail) {
            StandardError.write("Warning: \(PlainText.line(sentence))")
        }
    }
}
