import Synchronization
import TandemCoding
package import TandemRaft

/// An in-memory cache of the log's membership entries. If one of them becomes corrupt on disk, the node still knows
/// which members to ask for a copy.
struct LoggedMemberships: Hashable, Sendable {
    private var payloads: [LogIndex: [UInt8]] = [:]

    init() {}

    /// Loads all readable membership entries. The log records the others as corrupt.
    init(_ log: SegmentedLog) throws(StorageError) {
        for index in log.summary.membershipIndexes {
            if let entry = try ignoring(\.isCorruption, log.entry(at: index)) { add([entry]) }
        }
    }

    /// The encoded memberships, oldest first.
    var codings: [[UInt8]] { payloads.sorted { $0.key < $1.key }.map(\.value) }

    /// The memberships known to be committed. A change starts only after the previous one commits, so all but the
    /// latest are committed. The latest is included once it is applied.
    func committed(applied: LogIndex) -> [[UInt8]] {
        let latest = payloads.keys.max()
        return payloads.filter { $0.key != latest || $0.key <= applied }.map(\.value)
    }

    /// The latest readable membership.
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

    /// All members that this node knows of, even if its log is corrupt, sorted by name. The sources are the peers file,
    /// the bootstrap record, the snapshot and the log, and later ones take precedence. Removed members are included,
    /// because they may still have copies.
    package func everyKnownMember() throws(StorageError) -> [Membership.Member] {
        let (identity, base, notes, logged) = published.withLock { published in
            (published.identity, published.base, published.peerBoots, published.memberships)
        }
        return try Self.everyKnownMember(of: identity, base: base, notes: notes, logged: logged)
    }

    static func everyKnownMember(
        of identity: DirectoryIdentity,
        base: StoredSnapshot?,
        notes: [PeerBootRecord],
        logged: LoggedMemberships
    ) throws(StorageError) -> [Membership.Member] {
        var known: [MemberIdentity: Membership.Member] = [:]
        for member in notes.compactMap(\.member) { known[member.identity] = member }
        for coding in [identity.bootstrap, base?.membership].compactMap({ $0 }) + logged.codings {
            for member in try Self.members(of: coding) { known[member.identity] = member }
        }
        return known.values.sorted { ($0.id, $0.incarnation.rawValue) < ($1.id, $1.incarnation.rawValue) }
    }

    /// The latest readable membership, committed or not, in `MembershipCoding`.
    package var latestMembership: [UInt8]? {
        published.withLock { $0.memberships.newest?.coding ?? $0.base?.membership ?? $0.identity.bootstrap }
    }

    /// `latestMembership`, decoded.
    package func readableMembership() throws(StorageError) -> Membership? {
        guard let latestMembership else { return nil }
        return try Self.membership(of: latestMembership)
    }

    /// The membership after this entry of the log.
    package func membership(at index: LogIndex) throws(StorageError) -> Membership {
        if let change = log.summary.membershipIndexes.last(where: { $0 <= index }) {
            return try Self.membership(of: log.entry(at: change).payload)
        }
        guard let base, base.entry.index <= index else {
            throw StorageError(.outOfRange, "The log has no membership at entry \(index).")
        }
        return try Self.membership(of: base.membership)
    }

    /// The member's kind in each logged membership that lists it, oldest first. Only the last may be uncommitted.
    package func kinds(of member: MemberIdentity) throws(StorageError) -> [Membership.Member.Kind] {
        var kinds: [Membership.Member.Kind] = []
        for coding in published.withLock({ $0.memberships.codings }) {
            kinds += try Self.members(of: coding).filter { $0.identity == member }.map(\.kind)
        }
        return kinds
    }

    /// The member's kinds in all memberships that are known to be committed.
    package func committedKinds(of member: MemberIdentity) throws(StorageError) -> Set<Membership.Member.Kind> {
        let codings = published.withLock { published in
            [published.base?.membership].compactMap { $0 } + published.memberships.committed(applied: published.applied)
        }
        return Set(try codings.map(Self.members).joined().filter { $0.identity == member }.map(\.kind))
    }

    static func members(of coding: [UInt8]) throws(StorageError) -> [Membership.Member] {
        try membership(of: coding).members
    }

    private static func membership(of coding: [UInt8]) throws(StorageError) -> Membership {
        do throws(ByteCodingError) {
            return try MembershipCoding.decode(coding).membership
        } catch {
            throw StorageError(.unsupported, "Can't read a membership entry: \(error).")
        }
    }
}
