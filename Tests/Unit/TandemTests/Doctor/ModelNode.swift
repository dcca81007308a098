import TandemAPI
import TandemClient
import TandemRaft

@testable import TandemClientCommands

/// The true state of a node, of which the doctor sees only `status` or `line`.
struct ModelNode {
    enum Process {
        case running
        /// It would start with its data.
        case down
        /// It runs without its data directory.
        case empty
        case gone
        /// It accepts connections, but responds to nobody.
        case hung
        /// It runs with another secret, so nobody can talk to it.
        case denying
    }

    let name: String
    var incarnation = 1
    var process = Process.running
    var members: [ListedNode] = []
    var epoch: UInt64 = 0
    /// The term of each entry. Index and term identify a message.
    var log: [UInt64] = []
    var commit = 0
    /// The indexes of the entries that can't be read.
    var holes: Set<Int> = []
    /// Whether the node found its holes while it was running, so that it still votes and can lead.
    var wasScrubbed = false
    /// What makes the node exit when it starts.
    var fault: StoppedNode.Fault?
    /// If set, the node lacks the first message, although its log is longer.
    var isInSnapshot = false
    var isApart = false
    var isFull = false
    /// Whether requests time out while the node does not run, as they do if its machine is off.
    var dropsPackets = false

    var url: String { "http://\(name):12345" }
    var kind: Membership.Member.Kind { members.first { $0.name == name }?.kind ?? .learner }
    var voters: [ListedNode] { members.filter { $0.kind != .learner } }
    var position: (UInt64, Int) { (log.last ?? 0, log.count) }
    var isRepairingAtStartup: Bool { !holes.isEmpty && !wasScrubbed }
    var takesPart: Bool { process == .running && !isRepairingAtStartup && !isApart }

    var mayLackAfter: UInt64? {
        if isInSnapshot || isRepairingAtStartup { return 0 }
        return kind == .voter && voters.count <= 2 ? nil : UInt64(commit)
    }

    /// The ids of the `acknowledged` messages that this node can't provide.
    func lacking(_ acknowledged: [Int: UInt64]) -> Set<Int> {
        let missing = acknowledged.filter { index, term in
            index > log.count || log[index - 1] != term || holes.contains(index) || (isInSnapshot && index == 1)
        }
        return Set(missing.keys)
    }

    /// What a request for its status returns; nil if it returns one.
    var failure: NodeReport? {
        let cause: String
        switch process {
        case .running, .empty: return nil
        case .denying: return NodeReport(url: url, error: "untrusted", denial: TandemError(.rejected, "untrusted"))
        case .hung: cause = "request timed out"
        case .down, .gone: cause = dropsPackets ? "Connection timed out after 2001 milliseconds" : "connection refused"
        }
        return NodeReport(url: url, error: "GET \(url)/status: \(cause)")
    }

    /// - Parameter primary: the primary of the cluster, if any.
    func status(under primary: ModelNode?) -> ClusterStatus {
        var status = ClusterStatus()
        status.node.id = name
        status.node.url = url
        status.node.kind = kind.name
        status.node.uptimeSeconds = 100
        guard process == .running else {
            status.node.incarnation = "e"
            status.state = "forming"
            status.problems = [.init(name: "not-a-member", detail: "")]
            return status
        }
        status.node.incarnation = "\(incarnation)"
        status.cluster.id = "c1"
        status.state = primary?.name == name ? "leader" : "follower"
        status.storage.damagedEntries = UInt64(holes.count)
        if !holes.isEmpty { status.problems.append(.init(name: "repairing", detail: "")) }
        addLog(to: &status)
        guard !isRepairingAtStartup else { return status }
        status.commitIndex = UInt64(commit)
        if isFull { status.problems.append(.init(name: "disk-full", detail: "The disk is full.")) }
        if isApart {
            status.problems.append(.init(name: "promoted-apart", detail: ""))
        } else if let primary, primary.members.contains(where: { $0.name == name }) {
            status.leader = .init(id: primary.name, url: primary.url)
        } else {
            status.problems.append(.init(name: "no-primary", detail: ""))
        }
        return status
    }

    private func addLog(to status: inout ClusterStatus) {
        status.cluster.epoch = epoch
        status.lastIndex = UInt64(log.count)
        status.lastTerm = log.last ?? 0
        status.members = members.map { listed in
            var member = ClusterStatus.Member()
            member.id = listed.name
            member.url = listed.url
            member.kind = listed.kind.name
            member.incarnation = listed.incarnation
            return member
        }
        status.mayLackAfter = mayLackAfter
        status.snapshotIncomplete = isInSnapshot
    }

    /// What the node prints when it exits, or what a scan of its directory prints.
    var line: StoppedNode {
        var line = StoppedNode(name: name, fault: fault ?? .corrupt)
        line.url = url
        line.members = members.map { ListedNode(name: $0.name, kind: $0.kind, url: $0.url) }
        guard fault != .unreadable else { return line }
        line.kind = kind
        line.incarnation = "\(incarnation)"
        line.cluster = "c1"
        line.epoch = epoch
        line.lastEntry = EntryID(term: Term(log.last ?? 0), index: LogIndex(UInt64(log.count)))
        line.oldestIndex = isInSnapshot ? 2 : 1
        line.lastCorrupt = holes.max().map { UInt64($0) }
        return line
    }
}
