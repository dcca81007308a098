import ArgumentParser
import Synchronization
import TandemClient
import TandemCommandSupport

/// The commands for single messages and dead letters.
extension ConsumerCommand {
    struct SearchOptions: ParsableArguments {
        /// `TANDEM_GROUP` is meant for `tandem send`, and would silently hide dead letters.
        static let commandLineOnly: [String] = ["state", "group", "reason"]

        enum State: String, CaseIterable, OptionValue { case leased, waiting, dead }

        @Option("Only the jobs in this state.")
        var state: State?

        @Option("Only the jobs of this group.", valueName: "name")
        var group: String?

        @Option(
            "Only the jobs whose reason contains this text. The latest 1,000 dead letters keep theirs.",
            valueName: "text"
        )
        var reason: String?

        var search: TandemConsumer.Search {
            TandemConsumer.Search(state: state.flatMap { .init(rawValue: $0.rawValue) }, group: group, reason: reason)
        }

        func requireValues() throws {
            // An unset shell variable must not select every dead letter.
            guard group != "", reason != "" else {
                throw ValidationError("--group and --reason can't be empty. Omit them to select all jobs.")
            }
        }
    }

    struct Job: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the state of one message: unread, leased, waiting, dead, moved or done.",
            discussion: "A finished job has succeeded only if its outcome is acked."
        )

        @OptionGroup var target: Target

        @Argument(help: "The message's id, as printed by tandem send.")
        var id: UInt64

        @Option("Wait this long for dead, moved or done. Otherwise, exit with status 75.")
        var wait: Duration?

        @Flag(help: "Print a JSON object.")
        var json = false

        func run() async throws {
            try await target.withConsumer { consumer in
                let job = try await consumer.job(id: id, wait: wait ?? .zero)
                try StandardOutput.print(json ? try JSONLine.text(of: job) : Self.text(of: job))
                guard let wait, !job.state.isFinal else { return }
                let message = "message \(id) is still \(job.state.rawValue) after \(wait.text)"
                throw CommandFailure(status: .tryAgain, message: message)
            }
        }

        private static func text(of job: TandemConsumer.Job) -> String {
            // The failure of a running job is not that of its current attempt and worker.
            let prefix = job.state == .leased ? "earlier " : ""
            let rows: Rows = [
                "id": job.id, "state": job.state.rawValue, "attempt": job.attempt, "until": job.until,
                "died": job.deadSince, "\(prefix)reason": job.reason, "sent": job.message?.timestamp,
                "from": job.message?.sender, "to": job.message?.recipient, "group": job.message?.group,
                "content": job.message?.content,
            ]
            let progress: Rows = [
                "outcome": job.outcome, "started": job.started, "worker": job.worker, "waits": job.waitsFor,
                "blocker": job.blockedBy, "due": job.due,
            ]
            let detail = (job.detail ?? "").split(whereSeparator: \.isNewline).map { "  " + PlainText.line(String($0)) }
            let heading: [String] = detail.isEmpty ? [] : ["\(prefix)detail"]
            return ([table(of: rows, progress)] + heading + detail).joined(separator: "\n")
        }
    }

    struct Running: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print the running jobs, their workers and starts.")

        @OptionGroup var target: Target

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func run() async throws {
            try await target.withConsumer { consumer in
                var rows = [["ID", "STARTED", "ATTEMPT", "WORKER", "GROUP"]]
                for try await job in consumer.openMessages(.leased) {
                    if json { try StandardOutput.print(try JSONLine.text(of: job)) }
                    let names = [job.worker, job.message.group].map { PlainText.line($0 ?? "-") }
                    rows.append(["\(job.message.id)", job.started?.description ?? "-", "\(job.attempt)"] + names)
                }
                if !json { try StandardOutput.print(StatusTable.aligned(rows)) }
            }
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Turn jobs that run or wait for a retry into dead letters, and print their number.",
            discussion: """
                A worker stops the job when it next extends the lease. With ids, --reason does not select jobs, but \
                says why, for the list of dead letters.
                """
        )

        @OptionGroup var target: Target

        @Argument(help: "The jobs to cancel. If omitted, all that match --state and the other options.")
        var ids: [UInt64] = []

        @OptionGroup var selection: SearchOptions

        func validate() throws {
            let isOneWay = ids.isEmpty ? selection.state != nil : selection.state == nil && selection.group == nil
            guard isOneWay else {
                throw ValidationError("Give either the ids of jobs or, except on a gateway, --state leased or waiting.")
            }
            if ids.isEmpty { try selection.requireValues() }
        }

        func run() async throws {
            try await target.withConsumer { consumer in
                if ids.isEmpty {
                    return try await StandardOutput.print("\(consumer.cancel(matching: selection.search))")
                }
                let wanted = Swift.Set(ids).count
                var count = try await consumer.cancel(ids: ids, reason: selection.reason)
                if count > 0, count < wanted {
                    // A gateway stops at an open job that is not among the ids, and names it if asked again.
                    do {
                        count += try await consumer.cancel(ids: ids, reason: selection.reason)
                    } catch {
                        try StandardOutput.print("\(count)")
                        throw error
                    }
                }
                try StandardOutput.print("\(count)")
                guard count < wanted else { return }
                let advice = "Except on a gateway, tandem queue job shows why, and tandem delete removes an unread job."
                throw CommandFailure(
                    status: .refused,
                    message: "a job is not running or waiting for a retry. \(advice)"
                )
            }
        }
    }

    struct Jobs: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print the leased, waiting and dead jobs.")

        @OptionGroup var list: JobList

        func run() async throws { try await list.print(defaultState: nil) }
    }

    struct Dead: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print the dead letters and why they failed.")

        @OptionGroup var list: JobList

        func run() async throws { try await list.print(defaultState: .dead) }
    }

    struct JobList: ParsableArguments {
        @OptionGroup var target: Target
        @OptionGroup var selection: SearchOptions

        @Flag(help: "Print JSON, one object per line.")
        var json = false

        func validate() throws { try selection.requireValues() }

        func print(defaultState: TandemConsumer.OpenMessage.State?) async throws {
            let search = selection.search
            try await target.withConsumer { consumer in
                let unsearched = Mutex(0)
                let jobs = consumer.openMessages(search.state ?? defaultState, matching: search) { count in
                    unsearched.withLock { $0 = count }
                }
                for try await job in jobs {
                    let end = job.until.map { " until \($0)" } ?? ""
                    let state = job.state == defaultState ? "" : "\(job.state.rawValue)\(end), "
                    let label = job.state == .leased && job.reason != nil ? ", earlier reason" : ""
                    let reason = PlainText.line(job.reason ?? "no reason given")
                    let note = "\(state)attempt \(job.attempt)\(label): \(reason)"
                    try StandardOutput.print(
                        json ? JSONLine.text(of: job) : "\(Receive.line(for: job.message))  (\(note))"
                    )
                }
                let left = unsearched.withLock { $0 }
                guard left > 0 else { return }
                let cause = "\(left) older dead letters are omitted, because the queue has forgotten their reasons."
                throw CommandFailure(status: .refused, message: "\(cause)\nTo list them, omit --reason.")
            }
        }
    }

    struct Redrive: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Retry dead letters or waiting jobs, and print their number."
        )

        /// No variable may make other queues repeat jobs.
        static let commandLineOnly: [String] = ["to-all"]

        @OptionGroup var target: Target

        @Argument(help: "The messages to retry. If omitted, all dead letters that match the options.")
        var ids: [UInt64] = []

        @OptionGroup var selection: SearchOptions

        @Flag(help: "Mark the messages as handled instead.")
        var discard = false

        @Flag(help: "Act on the copies that --dead-to has moved. The ids are those of the copies.")
        var moved: Bool = false

        @Flag(help: "With --moved, send the copies even if other queues would run them too.")
        var toAll: Bool = false

        @OptionGroup var check: ChangeCheck

        func validate() throws { try selection.requireValues() }

        func run() async throws {
            try await target.withConsumer(check: check) { consumer in
                let result = try await consumer.redriveResult(
                    ids: ids.isEmpty ? nil : ids,
                    matching: selection.search,
                    discard: discard,
                    moved: moved,
                    toAll: toAll
                )
                try StandardOutput.print("\(result.count)")
                if let left = result.withoutReason, left > 0 {
                    let cause = "\(left) older dead letters stay dead, because the queue has forgotten their reasons."
                    let remedy = "To select them, omit --reason, or give their ids."
                    throw CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
                }
                let mayMeanWaiting = result.count == 0 && ids.isEmpty && selection.state == nil && !discard && !moved
                guard mayMeanWaiting, try await consumer.status().waiting > 0 else { return }
                StandardError.write("No dead letter matches. For the jobs that wait for a retry, add --state waiting.")
            }
        }
    }
}
