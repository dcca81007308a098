import Synchronization

/// Tells all handlers whether the node is shutting down.
package final class Lifecycle: Sendable {
    private let stopping = Atomic(false)
    private let startedAt = ContinuousClock.now

    package init() {}

    package var uptime: Duration { .now - startedAt }

    package var isStopping: Bool { stopping.load(ordering: .acquiring) }

    package func stop() { stopping.store(true, ordering: .releasing) }
}
