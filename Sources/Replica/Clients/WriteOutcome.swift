package import Messaging
package import Raft

/// How a client's write ended.
package enum WriteOutcome: Sendable {
    /// The messages are committed and applied on this node, and `copies` voters have them on disk. There is one id and
    /// one clock reading for each message, in the order proposed.
    /// - Parameter firstStamp: the clock readings of the other messages follow it without gaps.
    case committed(ids: ClosedRange<UInt64>, firstStamp: HybridTimestamp, copies: Int)
    /// Nothing was stored now: messages with these ids were stored before, under the same key. The caller must check
    /// whether they are the same messages.
    case repeated(ids: ClosedRange<UInt64>, copies: Int)
    /// Nothing was stored, and nothing will come of this request: it is safe to send it again.
    case notAccepted(NotAccepted)
}

/// Why a client's request was not taken.
package enum NotAccepted: Hashable, Sendable {
    /// Another node is the primary.
    case notPrimary(Primary)
    /// No primary is known, and none was found while the request was held.
    case noPrimary
    /// This node is the primary or knows it, but fewer than a majority of the voters can be reached.
    case noQuorum
    /// Fewer voters can be reached than the write asks copies for.
    case tooFewCopies(available: Int)
    /// Too much is proposed and not yet committed, or too much is held.
    case overloaded
    /// Too few nodes have room on their disks.
    case diskFull
    /// A message has expired, and nothing is stored under the write's key.
    case expired
    /// Some members run a release that does not support this; the text names what, in a client's words.
    case notKnownToAll(String)
    /// The cluster has not been formed yet.
    case forming
    /// This node was removed from the cluster.
    case removed
    /// This node can't read all of its log, and is fetching what it lost from the others.
    case repairing
    /// Another entry was committed in place of this one after a change of primary.
    case overwritten
    /// The node is shutting down.
    case stopping
}

/// The node that takes writes.
package struct Primary: Hashable, Sendable {
    package var id: NodeID
    /// Where clients and peers reach it, for example `http://127.0.0.1:12345`.
    package var url: String

    package init(id: NodeID, url: String) {
        self.id = id
        self.url = url
    }
}

/// How a client's linearizable read ended.
package enum ReadOutcome: Sendable {
    /// This node has applied everything that was acknowledged before the read was asked: read messages up to `index`.
    case readable(through: UInt64)
    case notAccepted(NotAccepted)
}
