import Synchronization
package import TandemBroker

/// New messages for subscribers, in id order. Derived data, such as their JSON, is computed once and shared by all
/// subscribers.
package final class NewMessages: Sendable {
    package let messages: [Message]
    /// Everything up to this id was checked.
    package let through: UInt64
    /// The dead letters with a worker's error, which not every subscriber may see.
    package let withReasons: [Message]
    private let renderings = Mutex<[String: any Sendable]>([:])

    package init(_ messages: [Message], through: UInt64) {
        self.messages = messages
        self.through = through
        withReasons = messages.filter(\.hasReason)
    }

    /// The result of `render`, which is cached by `key` unless it is nil.
    package func rendering<Value: Sendable>(for key: String, _ render: () -> Value?) -> Value? {
        if let cached = renderings.withLock({ $0[key] }) as? Value { return cached }
        guard let value = render() else { return nil }
        renderings.withLock { $0[key] = value }
        return value
    }

    /// The batch with each message transformed. Subscribers with the same `key` share it.
    package func variant(for key: String, _ transform: (Message) -> Message) -> NewMessages {
        if let cached = renderings.withLock({ $0[key] }) as? NewMessages { return cached }
        let variant = NewMessages(messages.map(transform), through: through)
        renderings.withLock { $0[key] = variant }
        return variant
    }

    /// The messages with greater ids; nil if there are none.
    package func after(_ id: UInt64) -> NewMessages? {
        guard let first = messages.first, first.id <= id else { return messages.isEmpty ? nil : self }
        let rest = messages.filter { $0.id > id }
        return rest.isEmpty ? nil : NewMessages(rest, through: through)
    }
}

extension Message {
    /// Whether it is a dead letter with a worker's error.
    package var hasReason: Bool { !extras.isEmpty && dead?.reason != nil }
}

extension ArraySlice<Message> {
    /// The approximate size of the messages, in memory or as JSON.
    package var approximateBytes: Int { indices.reduce(0) { $0 + self[$1].approximateBytes } }
}

extension [Message] {
    package var approximateBytes: Int { self[...].approximateBytes }
}
