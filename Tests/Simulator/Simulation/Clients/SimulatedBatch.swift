import TandemBroker

/// The messages and keys that a client's send proposes.
struct SimulatedBatch {
    /// The repeated messages, and then the operation's own.
    let drafts: [Draft]
    private(set) var key: IdempotencyKey?
    private(set) var messageKeys: [IdempotencyKey] = []
    /// A write with these messages must store nothing, even in a timeline that has lost them.
    private(set) var repeated: ClientCall.AcknowledgedBatch?

    init(_ own: [Draft], keys: ClientCall.Keys?) {
        if case .ofRequest(let key) = keys { self.key = key }
        guard case .ofMessages(let repeated) = keys else {
            drafts = own
            return
        }
        self.repeated = repeated
        drafts = (repeated?.drafts ?? []) + own
        // The content names the message, and is padded with letters.
        messageKeys = drafts.compactMap { IdempotencyKey(String($0.content.prefix { !$0.isLetter })) }
    }

    var payloads: [[UInt8]] {
        let payloads = Command.unstampedPayloads(of: drafts, key: key)
        return messageKeys.isEmpty ? payloads : Command.adding(each: messageKeys, to: payloads)
    }
}
