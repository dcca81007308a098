import ArgumentParser
import TandemClient
import TandemCommandSupport

extension ConsumerCommand {
    struct Set: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a queue, or change the given settings of an existing one.",
            discussion: """
                For a new work queue, use tandem queue create, which also frees the space of handled jobs.

                If the filter changes, open messages stay and nothing handled is repeated. Unread messages that only \
                the old filter matches are skipped. In a work queue, that needs --skip or a confirmation.

                If a queue is named after its recipient and has --remove-handled 1d, giving it other recipients, \
                or further messages that are older than a day, needs --remove-handled too.
                """
        )

        /// The conditions of a filter.
        enum Condition: String, CaseIterable, OptionValue { case to, match, from }

        @OptionGroup var target: Target

        @OptionGroup var options: ConsumerOptions

        @OptionGroup var check: ChangeCheck

        @Option(
            name: .customLong("any"),
            help: ArgumentHelp("Remove this condition from the filter; repeatable.", valueName: Condition.valueName),
            transform: { try Condition(parsing: $0) }
        )
        var widened: [Condition] = []

        @Flag(help: "Change the filter even if that skips unhandled jobs.")
        var skip = false

        /// Nil if the command names a setting.
        private var missingSettingWarning: String? {
            guard !options.hasSettings, widened.isEmpty else { return nil }
            let warning = "Warning: this command names no setting."
            guard target.cluster.givenTimeout != nil else { return "\(warning) See tandem queue set --help." }
            return "\(warning) --timeout limits only its requests. To limit the duration of a job, use --job-timeout."
        }

        func run() async throws {
            if let missingSettingWarning { StandardError.write(missingSettingWarning) }
            options.selection.warnAboutPatterns()
            let history = HistoryCheck(queue: target.name, others: check) { existing in
                guard let existing else { return nil }
                var settings = existing.settings
                change(&settings)
                return settings.filter == existing.settings.filter ? nil : (settings, existing.after)
            }
            let writeCheck: any WriteCheck = options.removeHandled == nil ? history : check
            try await target.withConsumer(check: writeCheck) { consumer in
                if options.needsExistingPush, try await !isPushing(consumer) {
                    throw ValidationError("The --push-* options require --push, because the queue has no URL yet.")
                }
                let updated = try await ifConsumerExists { try await update(consumer) }
                let status = if let updated { updated } else { try await create(consumer) }
                try StandardOutput.print(text(of: status))
            }
        }

        private func create(_ consumer: TandemConsumer) async throws -> TandemConsumer.Status {
            var settings = TandemConsumer.Settings()
            options.apply(to: &settings)
            guard settings.filter != ReadFilter() || widened.contains(.to) else {
                let cause =
                    "\(PlainText.line(target.name)) does not exist, and without a filter it would get every message."
                let remedy = "Check the name, or use tandem queue create. For a queue of all messages, add --any to."
                throw CommandFailure(status: .refused, message: "\(cause)\n\(remedy)")
            }
            guard options.keep == nil, !settings.keep else {
                return try await consumer.set(settings, start: options.start)
            }
            var kept = settings
            kept.keep = true
            do throws(TandemError) {
                return try await consumer.set(kept, start: options.start)
            } catch {
                // A user's token, or a gateway whose stream has limits, does not allow keep.
                guard ["scope-missing", "not-on-this-engine"].contains(error.problem?.name) else { throw error }
                let status = try await consumer.set(settings, start: options.start)
                StandardError.write("Warning: \(PlainText.line(target.name)) can lose unhandled jobs: \(error.message)")
                return status
            }
        }

        private func update(_ consumer: TandemConsumer) async throws -> TandemConsumer.Status {
            let filter = options.selection.filter
            if options.removeHandled == nil, filter.recipients != nil || filter.recipientPrefix != nil {
                try await consumer.requireOwnRecipient(after: options.apply(to:), asking: .command)
            }
            return try await consumer.update(skip: skip) { change(&$0) }
        }

        private func change(_ settings: inout TandemConsumer.Settings) {
            if widened.contains(.to) { settings.select(recipients: nil) }
            if widened.contains(.match) { settings.match = nil }
            if widened.contains(.from) { settings.sender = nil }
            options.apply(to: &settings)
        }

        private func isPushing(_ consumer: TandemConsumer) async throws -> Bool {
            try await ifConsumerExists { try await consumer.status() }?.settings.push != nil
        }

        private func ifConsumerExists(_ call: () async throws -> TandemConsumer.Status) async throws
            -> TandemConsumer.Status?
        {
            do {
                return try await call()
            } catch let error as TandemError where error.problem?.name == "no-such-consumer" {
                return nil
            }
        }
    }
}
