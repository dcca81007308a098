package import TandemBroker

/// The end of the detail of `key-reused`.
package enum KeyReuseAdvice: CaseIterable {
    /// The key may be that of another sender.
    case sharedKeys
    /// The request may repeat the original with changes, as the retry of a job does. A new key would duplicate it.
    case repetition
    /// Like `repetition`, for one message of a batch whose messages have their own keys.
    case repetitionInBatch

    package typealias Names = (sender: String, recipient: String)

    /// - Parameter originals: the names of the messages that are stored under the key; empty if they are unknown.
    package init(originals: [Names], drafts: [Draft], isPartOfBatch: Bool = false) {
        let hasSameNames = originals.elementsEqual(drafts) { original, draft in
            ExactText(original.sender) == ExactText(draft.sender)
                && ExactText(original.recipient) == ExactText(draft.recipient)
        }
        self = !hasSameNames ? .sharedKeys : isPartOfBatch ? .repetitionInBatch : .repetition
    }

    package var text: String {
        switch self {
        case .sharedKeys:
            "All senders share one set of keys, unless their tokens have different subjects: use a UUID, or prefix the "
                + "key with the sender's name."
        case .repetition: "\(Self.cases) If it is a repetition, the original is already stored, so don't send it again."
        case .repetitionInBatch:
            "\(Self.cases) If it is a repetition, the original is already stored, so send the batch without it."
        }
    }

    private static let cases: String =
        "The sender and the recipient are the same. If this is a new message, it was not stored, and needs its own key."
}
