package import TandemBroker

/// The compaction status shown to operators. Only the primary collects these figures.
package struct CleaningStatus: Hashable, Sendable {
    /// Why a pass can't continue.
    package enum Obstacle: Sendable {
        /// Carried messages would have only one copy.
        case degradedPair
        /// A backup or a lagging member delays the deletion of entries that are already cut.
        case trimDelayed
        case diskFull
    }

    package var usage: StorageUsage?
    /// An estimate of the bytes that are still needed.
    package var liveBytes: Int?
    /// Whether a pass or a `DeletionCleanup` is in progress.
    package var isCleaning: Bool = false
    package var obstacle: Obstacle?
    /// The totals since the node started.
    package var carriedBytes: Int = 0
    package var removedMessages: Int = 0
    package var refusedWrites: Int = 0
    /// Up to 100 recipients for which a write was refused within the last minute.
    package var fullRecipients: [ExactText] = []
    /// Up to 100 recipients whose scheduled messages will exceed their quotas, unless space is freed first.
    package var overbookedRecipients: [ExactText] = []

    package init() {}
}
