package import FoundationEssentials
import Raft
import Storage

/// The content of `POST /repair`: a node can't read these entries of its own log, and asks for copies.
package struct RepairBody: CodableWireValue, WirePlaceholder {
    package static var empty: Self { Self(LogIndex(0)...LogIndex(0)) }

    package var first: UInt64
    package var last: UInt64

    init(_ range: ClosedRange<LogIndex>) {
        first = range.lowerBound.rawValue
        last = range.upperBound.rawValue
    }

    /// The range of entries; nil if it is not valid.
    var range: ClosedRange<LogIndex>? {
        first >= 1 && first <= last ? LogIndex(first)...LogIndex(last) : nil
    }
}

/// The content of the answer to `POST /repair`.
package struct RepairReplyBody: CodableWireValue {
    /// The entries in `EntryCoding`, as base64: from the first one asked for, as many as fit; none if that one is not
    /// available.
    package var entries: Data
    /// The answering node's log has everything after `base`, through `last`.
    package var base: UInt64
    package var last: UInt64
    /// The state that the answering node's log goes on from, if the entries asked for are older.
    var state: RepairSnapshot?
}

/// The snapshot sent to a node that has lost entries which the sender has already trimmed.
struct RepairSnapshot: Codable, Sendable {
    var term: UInt64
    var index: UInt64
    var chain: UInt32
    var membership: Data
    var state: Data

    init(_ base: StoredSnapshot) {
        term = base.entry.term.rawValue
        index = base.entry.index.rawValue
        chain = base.chain.rawValue
        membership = Data(base.membership)
        state = Data(base.state)
    }

    var base: StoredSnapshot {
        StoredSnapshot(
            entry: EntryID(term: Term(term), index: LogIndex(index)),
            chain: ChainValue(chain),
            membership: Array(membership),
            state: Array(state)
        )
    }
}
