/// A membership, and the entry that brought it.
package struct MembershipVersion: Hashable, Sendable {
    package var index: LogIndex
    package var membership: Membership

    package init(index: LogIndex, membership: Membership) {
        self.index = index
        self.membership = membership
    }
}

/// The memberships in a log: the base's, then those of its membership entries.
///
/// Raft §6: "a server always uses the latest configuration in its log, regardless of whether the entry is committed".
/// When an entry is cut off, its membership goes with it, and the one before counts again (E4).
struct MembershipHistory: Hashable, Sendable {
    /// Oldest first; never empty.
    private var versions: [MembershipVersion] { didSet { latest = versions[versions.count - 1] } }
    private(set) var latest: MembershipVersion

    init(base: MembershipVersion, later: [MembershipVersion]) {
        versions = [base] + later
        latest = later.last ?? base
        for (version, next) in zip(versions, later) {
            precondition(version.index < next.index, "a membership of \(next.index) after one of \(version.index)")
        }
    }

    /// The membership before the latest.
    var previous: MembershipVersion? { versions.count > 1 ? versions[versions.count - 2] : nil }

    /// The membership at `index`, which must not be before the history begins.
    func membership(at index: LogIndex) -> Membership {
        (versions.last { $0.index <= index } ?? versions[0]).membership
    }

    mutating func append(_ version: MembershipVersion) {
        precondition(version.index > latest.index, "a membership of \(version.index) after one of \(latest.index)")
        versions.append(version)
    }

    /// Forgets memberships above `index`. Returns whether another membership counts now.
    mutating func truncate(after index: LogIndex) -> Bool {
        let count = versions.count
        while versions.count > 1, latest.index > index { versions.removeLast() }
        return versions.count < count
    }

    /// E5: a snapshot's membership replaces all that the log had.
    mutating func reset(to version: MembershipVersion) { versions = [version] }

    /// The latest membership known to be committed, and those after it.
    func inForce(commit: LogIndex) -> ArraySlice<MembershipVersion> {
        versions[(versions.lastIndex { $0.index <= commit } ?? 0)...]
    }

    /// Whether every commit needs every voter, as in a pair or with a single node.
    ///
    /// A change begins only once the one before is committed, so no older membership counts.
    func takesAllVoters(commit: LogIndex) -> Bool {
        let counting = latest.index > commit ? versions.suffix(2) : versions.suffix(1)
        return counting.allSatisfy { Self.takesAllVoters($0.membership) }
    }

    /// Whether the node that was promoted into the latest epoch had every acknowledged entry: that is so if, before the
    /// promotion, every commit needed every voter. For older changes it is not known whether they counted.
    var epochLacksNothing: Bool {
        guard let start = versions.firstIndex(where: { $0.membership.epoch == latest.membership.epoch }) else {
            return true
        }
        return versions[..<start].suffix(2).allSatisfy { Self.takesAllVoters($0.membership) }
    }

    private static func takesAllVoters(_ membership: Membership) -> Bool {
        membership == .empty || membership.quorum == membership.voters.count
    }

    // MARK: Senders

    /// Whether a request of `sender` may be heard.
    ///
    /// - Members are heard, and so are those that an uncommitted change adds or removes.
    /// - Strangers are heard: the entry that adds them may not have arrived yet, and they may be the ones who bring it.
    /// - A leader with a member's name but another incarnation is heard: it may have been given the name while this
    ///   node was away.
    /// - Anybody else with a member's name but another incarnation is not heard, because votes are noted by name, and
    ///   both might get one. A name that the latest change gave up is free: a node that has just started does not know
    ///   whether that change is committed.
    /// - Members known to have been removed are not heard (C15).
    ///
    /// A node that has never been a member hears everybody: while it joins, it reads old memberships before its own. A
    /// removed node still knows who was removed before it.
    func mayAccept(
        _ sender: MemberIdentity,
        asLeader isLeader: Bool,
        at node: MemberIdentity,
        commit: LogIndex
    ) -> Bool {
        let inForce = inForce(commit: commit)
        guard inForce.contains(where: { $0.membership.recognises(node) }) else {
            return !hasRemoved(node, commit: commit) || !hasRemoved(sender, commit: commit)
        }
        if inForce.contains(where: { $0.membership.recognises(sender) }) { return true }
        if !isLeader, latest.membership[sender.id] != nil { return false }
        return !versions[..<inForce.startIndex].contains { $0.membership.recognises(sender) }
    }

    /// Whether this incarnation was a member and its removal is committed.
    func hasRemoved(_ member: MemberIdentity, commit: LogIndex) -> Bool {
        if latest.membership.recognises(member) { return false }
        let isInForce = inForce(commit: commit).contains { $0.membership.recognises(member) }
        return !isInForce && versions.contains { $0.membership.recognises(member) }
    }

    /// Whether this incarnation is or was a member, as far as the log tells.
    func everHad(_ incarnation: Incarnation) -> Bool {
        versions.contains { $0.membership.members.contains { $0.incarnation == incarnation } }
    }

    /// Whether this node's log has stretches without payloads, from its time as a witness, although it must hold
    /// messages now.
    func lacksPayloads(of node: MemberIdentity) -> Bool {
        func kind(_ version: MembershipVersion) -> Membership.Member.Kind? {
            version.membership.recognises(node) ? version.membership[node.id]?.kind : nil
        }
        guard let now = kind(latest), now != .witness else { return false }
        return versions.contains { kind($0) == .witness }
    }

    /// The first index from which the log does not give the name to another incarnation; nil if it never did. If the
    /// history does not reach back to the first entry, the answer is not known.
    func nameIsFree(for member: NodeID, _ incarnation: Incarnation) -> LogIndex? {
        func isOthers(_ version: MembershipVersion) -> Bool {
            version.membership[member].map { $0.incarnation != incarnation } ?? false
        }
        if let last = versions.lastIndex(where: isOthers) {
            return last < versions.count - 1 ? versions[last + 1].index : latest.index
        }
        return versions[0].index == .zero ? nil : versions[0].index
    }
}
