import Synchronization

/// Tells a handler whether its response reached the client.
///
/// The server confirms the receipt once it has written the whole response to an open connection. If the last reference
/// ends before that, the response was dropped, replaced or cut off, and `onFailure` runs.
package final class DeliveryReceipt: Sendable {
    private let isConfirmed = Atomic(false)
    private let onFailure: @Sendable () -> Void
    private let onDelivery: (@Sendable () -> Void)?

    /// Both functions run on any thread, and must not block.
    package init(onFailure: @escaping @Sendable () -> Void, onDelivery: (@Sendable () -> Void)? = nil) {
        self.onFailure = onFailure
        self.onDelivery = onDelivery
    }

    deinit { if !isConfirmed.load(ordering: .acquiring) { onFailure() } }

    package func confirm() {
        isConfirmed.store(true, ordering: .releasing)
        onDelivery?()
    }
}
