/// Finds repeated options of which the parser uses only the last value. They are no error, because scripts override
/// their defaults that way.
package enum IgnoredValues {
    /// The options that a user may expect to accumulate, unlike a limit or a timeout.
    private static let listLike: Set<String> = [
        "advertise", "backoff", "ca", "contains", "cron", "dead-to", "file", "gateway", "group", "listen", "nats-ca",
        "prefix", "push", "push-ca", "push-proxy", "reason", "recipient", "state", "tls-cert", "tls-key", "to-prefix",
    ]

    /// A warning for each such option. It quotes no value, because a URL may contain a password.
    package static func warnings(in arguments: [String], options: [CommandOption]) -> [String] {
        let given = Array(arguments.prefix { $0 != "--" })
        let candidates = options.filter { $0.kind == .option && !$0.isRepeating && listLike.contains($0.name) }
        return candidates.filter { values(of: $0, in: given).count > 1 }.map {
            "Warning: \($0.flag) accepts one value, so only the last one is used."
        }
    }

    private static func values(of option: CommandOption, in arguments: [String]) -> Set<String> {
        var values: Set<String> = []
        for (index, word) in arguments.enumerated() {
            if word == option.flag, index + 1 < arguments.count {
                values.insert(arguments[index + 1])
            } else if word.hasPrefix(option.flag + "=") {
                values.insert(String(word.dropFirst(option.flag.count + 1)))
            }
        }
        return values
    }
}
