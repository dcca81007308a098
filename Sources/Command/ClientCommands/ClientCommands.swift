package import ArgumentParser

/// The subcommands of `tandem` that need no code of a node. Their module compiles in parallel with the node's modules.
package enum ClientCommands {
    package static let messaging: [any ParsableCommand.Type] = [
        Send.self, Receive.self, RecipientsCommand.self, Delete.self, ScheduledCommand.self, RecurringCommand.self,
        HookCommand.self,
    ]
    package static let cluster: [any ParsableCommand.Type] = [
        Status.self, Doctor.self, Member.self, Transfer.self, Promote.self,
    ]
    package static let queues: [any ParsableCommand.Type] = [ConsumerCommand.self, Work.self]
    package static let access: [any ParsableCommand.Type] = [SecretCommand.self, TokenCommand.self, UsageCommand.self]
    package static let retention: any ParsableCommand.Type = Retention.self
    package static let bench: any ParsableCommand.Type = Bench.self

    /// The environment variables that `tandem work` sets for a job.
    package static var jobVariables: [String] { JobProcess.variables }

    /// The options of a command that are never read from the environment.
    package static func commandLineOnly(of command: any ParsableCommand.Type, in arguments: [String]) -> Set<String> {
        switch command {
        case is TokenCommand.Revoke.Type: Set(TokenCommand.Revoke.commandLineOnly)
        case is ConsumerCommand.Set.Type: ConsumerOptions.commandLineOnly(in: arguments).union(["any"])
        case is ConsumerCommand.Create.Type:
            ConsumerOptions.commandLineOnly(in: arguments).union(ConsumerCommand.Create.commandLineOnly)
        case is ConsumerCommand.Cancel.Type: ["state", "group"]
        case is ConsumerCommand.Dead.Type, is ConsumerCommand.Jobs.Type:
            Set(ConsumerCommand.SearchOptions.commandLineOnly)
        case is ConsumerCommand.Redrive.Type:
            Set(ConsumerCommand.SearchOptions.commandLineOnly + ConsumerCommand.Redrive.commandLineOnly)
        // TANDEM_CHECK belongs to restore, and must not change the exit status that a released script sees.
        case is Status.Type: ["check"]
        // Only a person may declare a node lost, and only for one run.
        case is Doctor.Type: Doctor.commandLineOnly
        case is Delete.Type: Delete.commandLineOnly
        case is Retention.Set.Type: Set(Retention.Set.commandLineOnly)
        case is Retention.Rule.Set.Type: Set(Retention.Rule.Set.commandLineOnly)
        case is RecurringCommand.Set.Type: Set(RecurringCommand.Set.commandLineOnly)
        case is HookCommand.Set.Type: Set(HookCommand.Set.commandLineOnly)
        case is ScheduledCommand.List.Type, is ScheduledCommand.Cancel.Type: Set(ScheduledCommand.commandLineOnly)
        // An inherited prefix would silently change the key that a released script prints.
        case is TokenCommand.Key.Type: ["prefix"]
        case is TokenCommand.New.Type: TokenCommand.New.commandLineOnly(in: arguments)
        // An inherited key would make unrelated messages look like retries, and a condition holds for only one send.
        case is Send.Type: ["idempotency-key", "if-last"]
        // TANDEM_FROM names the user. As a filter, it would hide what others have sent to her.
        case is Receive.Type: ["from"]
        default: []
        }
    }

    /// The options that select what a command deletes, cancels or redrives. Using only the last of several values would
    /// remove other messages than the user meant.
    package static func selectors(of command: any ParsableCommand.Type) -> Set<String> {
        switch command {
        case is Delete.Type: ["participant", "recipient"]
        case is ConsumerCommand.Cancel.Type, is ConsumerCommand.Redrive.Type: ["state", "group", "reason"]
        default: []
        }
    }

    /// The number of arguments before the text, if the command reads standard input when its text is omitted.
    package static func inputPosition(of command: any ParsableCommand.Type) -> Int? {
        switch command {
        case is Send.Type: 0
        case is RecurringCommand.Set.Type: 1
        default: nil
        }
    }

    /// The repeatable options of a command whose environment variables are not split at commas.
    package static func unsplitOptions(of command: any ParsableCommand.Type) -> Set<String> {
        // `send` and `receive` share TANDEM_TO, and a recipient's name may have a comma.
        command is Receive.Type ? ["to"] : []
    }
}
