import Messaging
import TandemReplica

/// Adds up messages from the newest one backwards, to find those that a size limit has no space for.
struct NewerMessages {
    /// The messages that compete for the same space.
    enum Scope: Hashable {
        /// Those of a recipient with a rule or a cleanup, except the ones that yield space.
        case ruled(ExactText)
        /// The same with the ones that yield space.
        case yielding(ExactText)
        /// The unhandled ones under the policy.
        case protected
        case policy

        init(of message: Message, _ terms: RemovalTerms) {
            if terms.followsPolicy {
                self = terms.category == .unhandled ? .protected : .policy
            } else {
                let recipient = ExactText(message.recipient)
                self = terms.category.yieldsSpace ? .yielding(recipient) : .ruled(recipient)
            }
        }

        /// Whether all recipients share the limits.
        var isShared: Bool { self == .protected || self == .policy }
    }

    private let unhandledBytesMax: UInt64
    private var amounts: [Scope: (messages: UInt64, bytes: UInt64)] = [:]

    init(under setup: Setup) { unhandledBytesMax = setup.unhandledBytesMax }

    mutating func add(bytes: Int, to scope: Scope) {
        let amount = amounts[scope, default: (0, 0)]
        amounts[scope] = (amount.messages + 1, amount.bytes + UInt64(bytes))
        switch scope {
        case .ruled(let recipient): add(bytes: bytes, to: .yielding(recipient))
        case .protected: add(bytes: bytes, to: .policy)
        case .yielding, .policy: break
        }
    }

    func fill(_ limits: RetentionPolicy, in scope: Scope) -> Bool {
        guard let amount = amounts[scope] else { return false }
        guard scope != .protected else { return amount.bytes >= unhandledBytesMax }
        return amount.messages >= limits.maxMessages ?? .max || amount.bytes >= limits.maxBytes ?? .max
    }
}
