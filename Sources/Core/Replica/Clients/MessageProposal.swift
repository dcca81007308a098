package import TandemBroker

/// Messages to store atomically, with contiguous ids, and the conditions for storing them.
package struct MessageProposal: Sendable {
    /// Made by `Command.unstampedPayloads`; at least one.
    package let payloads: [[UInt8]]
    /// The idempotency key, which is also encoded in the first payload.
    package let key: IdempotencyKey?
    /// Instead of `key`: a different key for each message, which is also encoded in its payload. The messages are
    /// stored only if all keys are new.
    package let messageKeys: [IdempotencyKey]
    /// Whether to store nothing, and only report what is stored under the keys. A write whose messages have expired, or
    /// whose condition is false, can still be the retry of a stored one.
    package let replaysOnly: Bool
    /// Set for a conditional write.
    package let basis: WriteBasis?
    /// How many voters must have the messages on disk. A majority is always required.
    package let copies: Int

    @inline(__always) package init(
        _ payloads: [[UInt8]],
        key: IdempotencyKey? = nil,
        messageKeys: [IdempotencyKey] = [],
        replaysOnly: Bool = false,
        basis: WriteBasis? = nil,
        copies: Int
    ) {
        self.payloads = payloads
        self.key = key
        self.messageKeys = messageKeys
        self.replaysOnly = replaysOnly
        self.basis = basis
        self.copies = copies
    }
}
