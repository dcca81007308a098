import ArgumentParser
import TandemClient
import TandemCommandSupport

extension Retention {
    /// The options for the limits of the policy or of a rule.
    struct Limits: ParsableArguments {
        @Option("Maximum message age, or off.")
        var maxAge: Removable<Duration>?

        @Option("Maximum number of messages, or off.")
        var maxMessages: Removable<UInt64>?

        @Option("Maximum total size of the messages, or off.")
        var maxBytes: Removable<ByteCount>?

        var isEmpty: Bool { maxAge == nil && maxMessages == nil && maxBytes == nil }

        func check(bytesMin: UInt64) throws {
            try RetentionLimits.check(
                age: maxAge?.value,
                messages: maxMessages?.value,
                bytes: maxBytes?.value,
                bytesMin: bytesMin,
                prefix: "--max-"
            )
        }

        func apply(to settings: inout some LimitedRetention) {
            if let maxAge { settings.maxAge = maxAge.value }
            if let maxMessages { settings.maxMessages = maxMessages.value }
            if let maxBytes { settings.maxBytes = maxBytes.value.map { UInt64($0.bytes) } }
        }
    }
}

/// The policy or a rule.
protocol LimitedRetention {
    var maxAge: Duration? { get set }
    var maxMessages: UInt64? { get set }
    var maxBytes: UInt64? { get set }
}

extension LimitedRetention {
    var limitsSize: Bool { maxMessages != nil || maxBytes != nil }
}

extension MessageRetention: LimitedRetention {}
extension MessageRetention.Rule: LimitedRetention {}

/// The value of an option whose setting `off` removes.
struct Removable<Value: OptionValue>: OptionValue {
    /// Nil for `off`.
    let value: Value?

    static var valueName: String { Value.valueName }

    init(parsing argument: String) throws {
        do {
            value = argument == "off" ? nil : try Value(parsing: argument)
        } catch {
            throw ValidationError("\(error) To remove the setting, use off.")
        }
    }
}

extension UInt64: OptionValue {
    package static var valueName: String { "count" }

    package init(parsing argument: String) throws {
        guard let count = UInt64(argument) else { throw ValidationError("Use a whole number.") }
        self = count
    }
}
