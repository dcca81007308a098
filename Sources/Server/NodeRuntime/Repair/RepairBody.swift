package import FoundationEssentials
import TandemRaft
import TandemStorage

/// The body of `POST /repair`: a node requests copies of entries that it can't read from its own log.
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

/// The response body of `POST /repair`.
package struct RepairReplyBody: CodableWireValue {
    /// The entries in `EntryCoding`, as base64: as many as fit, starting with the first one requested. Empty if that
    /// entry is not available.
    package var entries: Data
    /// The responding node's log contains the entries after `base`, through `last`.
    package var base: UInt64
    package var last: UInt64
    /// The responding node's snapshot, if the requested entries have been trimmed.
    var state: RepairSnapshot?
}

/// A snapshot for a node whose lost entries the sender has already trimmed.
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
