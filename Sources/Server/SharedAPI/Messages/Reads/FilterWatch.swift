/// Keeps a read with a consumer's filter from passing a change of that filter.
///
/// A node publishes a new filter before any later message. If the filter is unchanged after a read, it was therefore
/// right for all ids of that read.
package final class FilterWatch: Sendable {
    let hasChanged: @Sendable () -> Bool
    /// Serves the read again, with the current filter.
    let restart: @Sendable (MessageRead) -> Void

    /// Neither function may block.
    package init(hasChanged: @escaping @Sendable () -> Bool, restart: @escaping @Sendable (MessageRead) -> Void) {
        self.hasChanged = hasChanged
        self.restart = restart
    }
}
