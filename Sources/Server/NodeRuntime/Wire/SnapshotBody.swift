package import FoundationEssentials
import TandemRaft

/// The body of `POST /snapshot`: the state before the first entry of the primary's log.
package struct SnapshotBody: CodableWireValue, WirePlaceholder {
    package static var empty: Self {
        Self(term: 0, lastTerm: 0, lastIndex: 0, chain: 0, membership: Data(), state: Data())
    }

    package var term: UInt64
    package var lastTerm: UInt64
    package var lastIndex: UInt64
    package var chain: UInt32
    /// The membership in `MembershipCoding`, as base64.
    package var membership: Data
    /// The encoded state machine, as base64.
    package var state: Data
}

extension SnapshotBody {
    init(_ request: InstallSnapshot, cluster: ClusterID) {
        let snapshot = request.snapshot
        term = request.term.rawValue
        lastTerm = snapshot.last.term.rawValue
        lastIndex = snapshot.last.index.rawValue
        chain = snapshot.chain.rawValue
        membership = Data(MembershipCoding.encode(snapshot.membership, cluster: cluster))
        state = Data(snapshot.state)
    }

    /// The request in this body; nil if the body is invalid.
    var request: RPCRequest? {
        guard let decoded = try? MembershipCoding.decode(Array(membership)) else { return nil }
        let snapshot = Snapshot(
            last: EntryID(term: Term(lastTerm), index: LogIndex(lastIndex)),
            chain: ChainValue(chain),
            membership: decoded.membership,
            state: Array(state)
        )
        return .installSnapshot(InstallSnapshot(term: Term(term), snapshot: snapshot))
    }
}
