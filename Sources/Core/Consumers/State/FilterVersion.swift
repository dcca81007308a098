import TandemBroker

/// Tells the readers of consumers when to check their filters. It is not stored.
package struct FilterVersion: Sendable {
    /// Changes whenever a consumer gets another filter or other periods, or is created again. Each change wakes all
    /// readers, so a consumer with a new name must not cause one.
    package private(set) var number = 0
    /// The latest removed consumers, which may still have readers. Those of an earlier one notice its return with their
    /// next message or heartbeat.
    private var removed: [ExactText] = []

    private static let removedMax = 32

    mutating func advance() { number += 1 }

    mutating func recordRemoval(of name: ExactText) { removed = removed.suffix(Self.removedMax - 1) + [name] }

    mutating func recordCreation(of name: ExactText) { if removed.contains(name) { advance() } }
}
