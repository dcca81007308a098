import ArgumentParser
import TandemClient
import TandemCommandSupport
import TandemSharedAPI

extension ConsumerCommand {
    /// `tandem queue create`
    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a queue that keeps its unhandled jobs and frees the handled ones.",
            discussion: """
                  tandem queue create jobs
                  tandem queue create mail --attempts 3 --remove-handled 1h
                  tandem queue create billing --to-prefix parcel. --remove-handled 90d

                The defaults are --to NAME and --remove-handled 1d. A queue needs --remove-handled if it has other \
                recipients, or would get messages that are older than a day. Use 1d for jobs, and the age of their \
                history for events that others read.

                An existing queue is never changed, so a start-up script can repeat the command. To change one, use \
                tandem queue set.
                """
        )

        /// These variables are meant for other commands, and would make a new queue skip or lose jobs.
        static let commandLineOnly: [String] = ["after", "keep"]

        @OptionGroup var target: Target

        @OptionGroup var options: ConsumerOptions

        @OptionGroup var check: ChangeCheck

        func validate() throws {
            if options.needsExistingPush { throw ValidationError("The --push-* options require --push.") }
            if options.keep == false, options.removeHandled == nil {
                throw ValidationError("--keep false requires --remove-handled off. Retention can then drop jobs.")
            }
        }

        func run() async throws {
            options.selection.warnAboutPatterns()
            let settings = queue(from: .queueDefaults)
            let history = HistoryCheck(queue: target.name, others: check) { [start = options.start] existing in
                guard existing == nil, case .after(let id) = start else { return nil }
                return (settings, id)
            }
            let writeCheck: any WriteCheck = options.removeHandled == nil ? history : check
            try await target.withConsumer(check: writeCheck) { consumer in
                guard let (status, isNew) = try await create(consumer, with: settings) else {
                    return StandardError.write(unchangedNotice)
                }
                if !isNew { StandardError.write(notice(forExisting: status.settings)) }
                if status.draining == true {
                    let remedy = "To give it new jobs, apply a file that lists it instead of its replacement."
                    StandardError.write("Warning: \(PlainText.line(target.name)) is draining. \(remedy)")
                }
                try StandardOutput.print(text(of: status))
            }
        }

        private func create(_ consumer: TandemConsumer, with settings: TandemConsumer.Settings) async throws
            -> (status: TandemConsumer.Status, isNew: Bool)?
        {
            do throws(TandemError) {
                return try await consumer.createQueue(settings, start: options.start, asking: .command)
            } catch {
                let isUnsupported = error.problem?.name == "not-on-this-engine"
                guard isUnsupported || error.problem?.field == "removeHandled" else { throw error }
                let word = target.name.shellWord
                let advice = "For a queue that frees no space, run: tandem queue set \(word) --to \(word)"
                throw CommandFailure(status: .refused, message: "\(error.message)\n\(advice)")
            }
        }

        /// Applies the defaults of a queue, and then the options.
        private func queue(from base: TandemConsumer.Settings) -> TandemConsumer.Settings {
            var settings = base
            settings.select(recipients: [target.name])
            options.apply(to: &settings)
            let hasDefault = DefaultCleanup.applies(to: target.name, recipients: settings.filter.recipients ?? [])
            if hasDefault, options.removeHandled == nil, settings.removeHandled == nil {
                settings.removeHandled = DefaultCleanup.age
            }
            return settings
        }

        private var unchangedNotice: String { "\(PlainText.line(target.name)) already exists, and was not changed." }

        /// Says that nothing has changed, and how the consumer differs from the requested queue.
        func notice(forExisting existing: TandemConsumer.Settings) -> String {
            func rows(of settings: TandemConsumer.Settings) -> [(name: String, value: String)] {
                let all = Array(ConsumerOptions.filterRows(for: settings)) + Array(ConsumerOptions.rows(for: settings))
                return all.map { ($0.key, PlainText.line($0.value?.description ?? "off")) }
            }
            let differences = zip(rows(of: existing), rows(of: queue(from: existing)))
                .filter { $0.value != $1.value }.map { "  --\($0.name) is \($0.value), not \($1.value)" }
            guard !differences.isEmpty else { return unchangedNotice }
            let advice = "To change it, use: tandem queue set \(target.name.shellWord)"
            return (["Warning: \(unchangedNotice) Its settings differ:"] + differences + [advice]).joined(
                separator: "\n"
            )
        }
    }
}
