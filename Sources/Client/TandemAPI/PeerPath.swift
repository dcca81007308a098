/// The internal endpoints. Only peers call them.
package enum PeerPath {
    /// Entries and heartbeats.
    package static let replicate = "/replicate"
    /// Votes and pre-votes.
    package static let vote = "/vote"
    /// Read index requests for linearizable reads.
    package static let readIndex = "/read-index"
    /// Leadership transfer.
    package static let takeOver = "/take-over"
    /// Snapshot installation.
    package static let snapshot = "/snapshot"
    /// Copies of entries that the sender lost.
    package static let repair = "/repair"
    /// Confirmations that forwarded leases were sent to their workers.
    package static let delivered = "/delivered"
    /// Cluster bootstrap.
    package static let form = "/form"

    package static let all = [replicate, vote, readIndex, takeOver, snapshot, repair, delivered, form]
}
