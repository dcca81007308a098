package import TandemBroker
package import TandemCron

extension ConsumerDispatcher {
    /// What the dispatcher needs from its replica. No call may block.
    package struct Environment {
        let stamp: () -> HybridTimestamp
        /// Whether the disks have space for this many bytes of new messages.
        let hasSpace: (_ bytes: Int, _ usingReserve: Bool) -> Bool
        /// Leases with a stamp up to this one were granted by earlier primaries.
        let lastInheritedStamp: HybridTimestamp
        /// When the cluster could last serve workers, before this dispatcher started.
        let lastAvailable: Timestamp
        /// The owner starts a turn and calls `sweep` at least this often.
        let sweepInterval: Duration
        package var detailedDeadLetters = ConsumerLimits.detailedDeadLetters
        package var tuning = LeasingTuning()
        package var deletions = DeletionLimits()
        /// Whether these messages would exceed a recipient's quota. A batch counts only once it is proposed.
        package var exceedsQuota: (_ payloads: [[UInt8]]) -> Bool = { _ in false }
        package var isRevoked: (Creator) -> Bool = { _ in false }
        package var zone: (_ name: String) -> ZoneRules.Lookup = { _ in .missing }

        package init(
            stamp: @escaping () -> HybridTimestamp,
            hasSpace: @escaping (Int, Bool) -> Bool,
            lastInheritedStamp: HybridTimestamp,
            lastAvailable: Timestamp,
            sweepInterval: Duration
        ) {
            self.stamp = stamp
            self.hasSpace = hasSpace
            self.lastInheritedStamp = lastInheritedStamp
            self.lastAvailable = lastAvailable
            self.sweepInterval = sweepInterval
        }
    }
}
