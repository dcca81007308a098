import TandemBroker
import TandemClient
import TandemSharedAPI

/// The keys that `--idempotency-key` gives the messages of standard input, and what users must know about them.
struct LineKeys {
    private let prefix: Substring

    private static let reuseAdvice: String =
        "--idempotency-key counts the lines, so a repeated input must keep all of them, in order. For other input, use "
        + "a new key. If lines can leave the input, as in a spool, give each message its own key in POST /messages."

    init(_ option: String) {
        // HTTP ignores the spaces at the start of a header, so they are no part of the option's key.
        prefix = option.drop { $0 == " " }
    }

    func key(ofMessage number: Int) -> String { "\(prefix):\(number)" }

    /// The warning for the message with which the cluster begins to forget the first keys.
    func warning(atMessage number: Int) -> String? {
        guard number == IdempotencyKey.rememberedCount else { return nil }
        return "Warning: the cluster remembers only \(number) keys, so they no longer protect a repeat of this input. "
            + "After an interruption, send only the remaining lines, with a new --idempotency-key."
    }

    /// Replaces the node's advice about a reused key, which is meant for programs that choose each key themselves.
    func explanation(of error: TandemError, from message: String) -> String {
        guard error.problem?.name == "key-reused" else { return message }
        let cause = KeyReuseAdvice.allCases.reduce(message) { $0.replacing(" \($1.text)", with: "") }
        return "\(cause)\n\(Self.reuseAdvice)"
    }
}
