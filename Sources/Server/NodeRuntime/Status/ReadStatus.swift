import TandemRaft

/// The fields of `ReplicaStatus` that every read needs. They are much cheaper to copy than the whole status.
package struct ReadStatus: Sendable {
    package let isWitness: Bool
    package let historyDiffers: Bool
    package let epoch: UInt64
    package let fork: UInt64
    package let appliedIndex: UInt64
    package let firstID: UInt64?
    package let forgottenThrough: UInt64
    package let compactedThrough: UInt64

    package init(_ status: borrowing ReplicaStatus) {
        isWitness = status.kind == .witness
        historyDiffers = status.historyDiffers
        epoch = status.epoch
        fork = status.fork
        appliedIndex = status.appliedIndex
        firstID = status.firstID
        forgottenThrough = status.forgottenThrough
        compactedThrough = status.compactedThrough
    }
}
