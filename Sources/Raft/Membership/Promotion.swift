/// An operator's word that the others will not come back with what this node lacks: it goes on alone.
package struct Promotion: Hashable, Sendable {
    /// The epoch that the operator saw: in any other one nothing happens.
    package var epoch: UInt64
    /// A random number that names the new epoch.
    package var id: UInt64
    /// Whether acknowledged messages may be missing.
    package var acceptsLoss: Bool

    package init(epoch: UInt64, id: UInt64, acceptsLoss: Bool) {
        self.epoch = epoch
        self.id = id
        self.acceptsLoss = acceptsLoss
    }

    /// Why a node is not promoted.
    package enum Refusal: Error, Hashable, Sendable {
        /// This node leads, or follows a leader: nothing is lost.
        case leaderKnown(NodeID)
        /// This node heard a leader, or was started, so recently that the others may elect one by themselves.
        case tooSoon
        /// The cluster is in this epoch, not in the one that the operator saw.
        case otherEpoch(UInt64)
        /// This node is a learner or a witness, or may not lead.
        case notAVoter
        /// Others could acknowledge messages without this node. It has everything up to here; later acknowledged
        /// messages may be missing.
        case mayLoseMessages(after: LogIndex)
        /// Another node was promoted as well.
        case diverged
        /// This node was removed while it was away.
        case removed
    }
}
