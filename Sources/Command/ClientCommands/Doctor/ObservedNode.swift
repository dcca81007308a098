import TandemAPI
import TandemRaft

/// What the doctor knows about one node, from its `/status` or from `--stopped`.
struct ObservedNode: Sendable {
    var name: String
    /// The address at which the node responded, or that its line names.
    var url: String?
    var kind: Membership.Member.Kind?
    var incarnation: String?
    var cluster: String?
    var epoch: UInt64?
    var lastEntry: EntryID?
    var members: [ListedNode]
    /// Exactly one of `status` and `line` is set.
    var status: ClusterStatus?
    var line: StoppedNode?

    init(_ status: ClusterStatus, at url: String) {
        self.status = status
        self.url = url
        name = status.node.id
        kind = Membership.Member.Kind(name: status.node.kind)
        incarnation = status.node.incarnation
        cluster = status.cluster.id
        members = status.members.map { member in
            let kind = Membership.Member.Kind(name: member.kind) ?? .voter
            return ListedNode(name: member.id, kind: kind, url: member.url, incarnation: member.incarnation)
        }
        guard cluster != nil else { return }
        epoch = status.cluster.epoch
        lastEntry = EntryID(term: Term(status.lastTerm ?? 0), index: LogIndex(status.lastIndex))
    }

    init(_ line: StoppedNode) {
        self.line = line
        name = line.name
        url = line.url
        kind = line.kind
        incarnation = line.incarnation
        cluster = line.cluster
        epoch = line.epoch
        lastEntry = line.lastEntry
        members = line.members
    }

    func reports(_ problem: StatusProblemName) -> Bool {
        status?.problems.contains { $0.name == problem.rawValue } ?? false
    }

    /// The details of the node's problems with disk space.
    var spaceProblems: [String] {
        let names = [StatusProblemName.diskFull, .diskFilling].map(\.rawValue)
        return (status?.problems ?? []).filter { names.contains($0.name) }.map(\.detail)
    }

    /// A primary also reports `disk-full` for the disks of other voters. Only the detail says so.
    var reportsOwnFullDisk: Bool { reports(.diskFull) && !spaceProblems.contains { $0.hasPrefix("The disk of ") } }

    func reportsLackOfSpace(on member: String) -> Bool {
        spaceProblems.contains { $0.hasPrefix("Node \(member) has too little disk space") }
    }

    /// The node's summary, if its health is `unavailable`.
    var outage: String? { status?.health == "unavailable" ? status?.summary : nil }

    /// Whether the node responded at the URL that it advertises.
    var isAtOwnAddress: Bool {
        url.map(ClusterSurvey.normalized) == status.map { ClusterSurvey.normalized($0.node.url) }
    }

    var runsWithData: Bool { status != nil && cluster != nil }
    var isDamaged: Bool { line != nil || reports(.repairing) }
    var runsUndamaged: Bool { runsWithData && !isDamaged }
    var isPrimary: Bool { status?.state == "leader" }
    var uptimeSeconds: UInt64 { status?.node.uptimeSeconds ?? 0 }
    var lastIndex: UInt64 { lastEntry?.index.rawValue ?? 0 }
    var commitIndex: UInt64 { status?.commitIndex ?? 0 }
    var voters: [ListedNode] { members.filter { $0.kind != .learner } }

    /// Whether the node has yet to show if it has data. One without data soon reports why it has no cluster.
    var isStarting: Bool {
        let reasons: [StatusProblemName] = [.forming, .joining, .notAMember, .differentMembers, .diskFull]
        return status?.state == "forming" && !reasons.contains { reports($0) }
    }

    /// Whether the node has discarded its log for a snapshot, and does not have all older messages again.
    var isInSnapshot: Bool { status?.snapshotIncomplete == true }

    /// Whether every commit needed this node, according to its own log.
    var hasEveryCommit: Bool {
        kind == .voter && status?.snapshotIncomplete == false && status?.mayLackAfter == nil
    }

    /// The order of logs within one epoch.
    var position: (UInt64, UInt64) { (lastEntry?.term.rawValue ?? 0, lastIndex) }

    /// Whether `listed` means this directory, as far as both are known.
    func matches(_ listed: ListedNode) -> Bool {
        let isUnknown = incarnation == nil || listed.incarnation == nil
        return name == listed.name && (isUnknown || incarnation == listed.incarnation)
    }

    /// Whether the two answers agree in all that a step depends on. Terms and candidacies change without any progress.
    func isUnchanged(since earlier: ObservedNode) -> Bool {
        name == earlier.name && incarnation == earlier.incarnation && epoch == earlier.epoch
            && lastEntry == earlier.lastEntry && status?.leader == earlier.status?.leader
            && isDamaged == earlier.isDamaged
    }
}

extension Sequence where Element: Hashable {
    /// The elements in order, each only once.
    var withoutRepeats: [Element] {
        var seen: Set<Element> = []
        return filter { seen.insert($0).inserted }
    }
}
