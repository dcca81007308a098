import Coding
package import Raft
import Synchronization

/// The memberships in a log, by their entries. They are kept in memory too, because this node must know the members to
/// ask them for copies of such an entry.
struct LoggedMemberships: Hashable, Sendable {
    private var payloads: [LogIndex: [UInt8]] = [:]

    init() {}

    /// Reads all memberships that can be read; the others are noted as damage.
    init(_ log: SegmentedLog) throws(StorageError) {
        for index in log.summary.membershipIndexes {
            do throws(StorageError) {
                add([try log.entry(at: index)])
            } catch {
                guard error.isCorruption else { throw error }
            }
        }
    }

    /// The coded memberships, oldest first.
    var codings: [[UInt8]] { payloads.sorted { $0.key < $1.key }.map(\.value) }

    /// The memberships known to be committed. A change waits until the one before is committed, so only the latest is
    /// in doubt, until it is applied.
    func committed(applied: LogIndex) -> [[UInt8]] {
        let latest = payloads.keys.max()
        return payloads.filter { $0.key != latest || $0.key <= applied }.map(\.value)
    }

    /// The latest one that can be read.
    var newest: (index: LogIndex, coding: [UInt8])? { payloads.max { $0.key < $1.key }.map { ($0.key, $0.value) } }

    mutating func add(_ entries: some Sequence<Entry>) {
        for entry in entries where entry.kind == .membership { payloads[entry.index] = entry.payload }
    }

    mutating func add(_ others: LoggedMemberships) { payloads.merge(others.payloads) { _, new in new } }

    mutating func truncate(after index: LogIndex) { payloads = payloads.filter { $0.key <= index } }

    mutating func trim(through index: LogIndex) { payloads = payloads.filter { $0.key > index } }
}

extension DataDirectory {
    /// This node's name and incarnation.
    package var owner: MemberIdentity { MemberIdentity(id: identity.node, incarnation: identity.incarnation) }

    /// All members that this node can find, even if its log is damaged: those it has recorded, and those of the
    /// founding, as later entries changed them. Removed members are included, because they may still have copies.
    /// Sorted by name.
    package func everyKnownMember() throws(StorageError) -> [Membership.Member] {
        let (identity, base, notes, logged) = published.withLock { published in
            (published.identity, published.base, published.peerBoots, published.memberships)
        }
        var known: [MemberIdentity: Membership.Member] = [:]
        for member in notes.compactMap(\.member) { known[member.identity] = member }
        for coding in [identity.bootstrap, base?.membership].compactMap({ $0 }) + logged.codings {
            for member in try Self.members(of: coding) { known[member.identity] = member }
        }
        return known.values.sorted { ($0.id, $0.incarnation.rawValue) < ($1.id, $1.incarnation.rawValue) }
    }

    /// What this member was in each membership that the log has, oldest first. Each but the last is committed.
    package func kinds(of member: MemberIdentity) throws(StorageError) -> [Membership.Member.Kind] {
        var kinds: [Membership.Member.Kind] = []
        for coding in published.withLock({ $0.memberships.codings }) {
            kinds += try Self.members(of: coding).filter { $0.identity == member }.map(\.kind)
        }
        return kinds
    }

    /// The kinds that this member has had in the memberships that are known to be committed.
    package func committedKinds(of member: MemberIdentity) throws(StorageError) -> Set<Membership.Member.Kind> {
        let codings = published.withLock { published in
            [published.base?.membership].compactMap { $0 } + published.memberships.committed(applied: published.applied)
        }
        return Set(try codings.map(Self.members).joined().filter { $0.identity == member }.map(\.kind))
    }

    static func members(of coding: [UInt8]) throws(StorageError) -> [Membership.Member] {
        do throws(ByteCodingError) {
            return try MembershipCoding.decode(coding).membership.members
        } catch {
            throw StorageError(.unsupported, "Can't read a membership entry: \(error).")
        }
    }
}
