import TandemCoding
package import TandemRaft
import TandemStateMachine
package import TandemStorage

extension Snapshot {
    /// The data directory's snapshot; nil if the log starts at entry 1.
    package init?(directory: DataDirectory) throws(StorageError) {
        guard let base = directory.base else { return nil }
        do throws(ByteCodingError) {
            self.init(
                last: base.entry,
                chain: base.chain,
                membership: try MembershipCoding.decode(base.membership).membership,
                state: base.state
            )
        } catch {
            throw StorageError(.unsupported, "Can't read the snapshot's membership: \(error).")
        }
    }
}

extension DataDirectory {
    /// The snapshot for a peer that repairs its log. Nil if the choice depends on the peer's role, which is unknown.
    package func base(for peer: MemberIdentity) throws -> StoredSnapshot? {
        guard let base else { return nil }
        var stripped = base
        stripped.state = try ReplicatedState.withoutConsumers(base.state)
        guard let member = try everyKnownMember().first(where: { $0.identity == peer }) else {
            return stripped == base ? base : nil
        }
        return member.kind == .witness ? stripped : base
    }
}

/// The decoded state of a peer's snapshot. The transport decodes it, because that can exceed an election timeout.
final class DecodedSnapshot: Sendable {
    let last: EntryID
    let state: Result<ReplicatedState, ByteCodingError>

    init(_ snapshot: Snapshot) {
        last = snapshot.last
        state = Result { () throws(ByteCodingError) in try ReplicatedState(base: snapshot.state) }
    }
}
