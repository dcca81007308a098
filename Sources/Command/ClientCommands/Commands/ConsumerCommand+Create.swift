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

                The defaults are --to NAME and --remove-handled 1d. A queue with other recipients needs \
                --remove-handled: 1d for jobs, and the age of their history for events that others read.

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
            try await target.withConsumer(check: check) { consumer in
                let (status, isNew) = try await create(consumer)
                if !isNew { StandardError.write(notice(forExisting: status.settings)) }
                if status.draining == true {
                    let remedy = "To give it new jobs, apply a file that lists it instead of its replacement."
                    StandardError.write("Warning: \(PlainText.line(target.name)) is draining. \(remedy)")
                }
                try StandardOutput.print(text(of: status))
            }
        }

        private func create(_ consumer: TandemConsumer) async throws -> (status: TandemConsumer.Status, isNew: Bool) {
            do throws(TandemError) {
                let settings = queue(from: .queueDefaults)
                return try await consumer.createQueue(
                    settings,
                    start: options.start,
                    setting: "--remove-handled",
                    off: "off"
                )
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

        /// Says that nothing has changed, and how the consumer differs from the requested queue.
        func notice(forExisting existing: TandemConsumer.Settings) -> String {
            func rows(of settings: TandemConsumer.Settings) -> [(name: String, value: String)] {
                let all = Array(ConsumerOptions.filterRows(for: settings)) + Array(ConsumerOptions.rows(for: settings))
                return all.map { ($0.key, PlainText.line($0.value?.description ?? "off")) }
            }
            let differences = zip(rows(of: existing), rows(of: queue(from: existing)))
                .filter { $0.value != $1.value }.map { "  --\($0.name) is \($0.value), not \($1.value)" }
            let notice = "\(PlainText.line(target.name)) already exists, and was not changed."
            guard !differences.isEmpty else { return notice }
            let advice = "To change it, use: tandem queue set \(target.name.shellWord)"
            return (["Warning: \(notice) Its settings differ:"] + differences + [advice]).joined(separator: "\n")
        }
    }
}
