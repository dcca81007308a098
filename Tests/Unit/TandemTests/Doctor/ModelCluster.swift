import TandemAPI
import TandemRaft

@testable import TandemClientCommands

/// A cluster after a random history and a random disaster. It knows which messages were acknowledged.
struct ModelCluster {
    var nodes: [ModelNode]
    /// The term of each acknowledged id.
    var acknowledged: [Int: UInt64] = [:]
    private(set) var primary: Int?
    /// Whether the doctor also asks a load balancer, which chooses another node each time.
    var hasBalancer = false
    /// Whether writes need two copies, as with `--min-copies 2`.
    private var needsTwoCopies = false
    private var term: UInt64 = 0
    private var random: SplitMix64

    static let balancerURL = "http://balancer:12345"

    private static let layouts: [[Membership.Member.Kind]] = [
        [.voter], [.voter, .learner], [.voter, .voter], [.voter, .voter, .learner], [.voter, .voter, .witness],
        [.voter, .voter, .witness, .learner], [.voter, .voter, .voter], [.voter, .voter, .voter, .learner],
        [.voter, .voter, .voter, .voter, .voter],
    ]

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        let kinds = Self.layouts[Int(random.next(below: UInt64(Self.layouts.count)))]
        nodes = ["a", "b", "c", "d", "e"].prefix(kinds.count).map { ModelNode(name: $0) }
        let members = zip(nodes, kinds).map { ListedNode(name: $0.name, kind: $1, url: $0.url, incarnation: "1") }
        for index in nodes.indices { nodes[index].members = members }
        for _ in 0...draw(below: 4) { runTerm() }
        if draw(below: 6) == 0 { promoteEarlier() }
        let promoted = nodes[0]
        for index in nodes.indices { strike(index) }
        // If every node of an epoch is lost, nothing can reveal its messages.
        let showsEpoch = nodes.contains { node in
            node.epoch == promoted.epoch && [.running, .down].contains(node.process) && node.fault != .unreadable
        }
        if promoted.epoch > 0, !showsEpoch { nodes[0] = promoted }
        settle()
    }

    subscript(name: String) -> ModelNode {
        get { nodes[index(of: name)] }
        set { nodes[index(of: name)] = newValue }
    }

    func index(of name: String) -> Int {
        guard let index = nodes.firstIndex(where: { $0.name == name }) else { preconditionFailure("no node \(name)") }
        return index
    }

    mutating func survey() -> [NodeReport] {
        let reports = nodes.map { $0.failure ?? NodeReport(url: $0.url, status: status(of: $0)) }
        let statuses = reports.compactMap(\.status)
        guard hasBalancer, !statuses.isEmpty else { return reports }
        return [NodeReport(url: Self.balancerURL, status: statuses[draw(below: statuses.count)])] + reports
    }

    /// Why the primary refuses writes, if it does.
    var outage: String? {
        guard let primary else { return nil }
        if nodes[primary].isFull { return "its disk is full" }
        let copies = nodes[primary].members.count { $0.kind != .witness && self[$0.name].takesPart }
        return needsTwoCopies && copies < 2 ? "it can't store two copies" : nil
    }

    private func status(of node: ModelNode) -> ClusterStatus {
        var status = node.status(under: primary.map { nodes[$0] })
        if status.state == "leader", let outage {
            status.health = "unavailable"
            status.summary = outage
        }
        return status
    }

    /// Adds troubles that destroy no data.
    mutating func addTroubles() {
        hasBalancer = draw(below: 2) == 0
        needsTwoCopies = draw(below: 4) == 0
        for index in nodes.indices {
            nodes[index].dropsPackets = draw(below: 2) == 0
            guard nodes[index].process == .running else { continue }
            switch draw(below: 8) {
            case 0: nodes[index].process = .hung
            case 1: nodes[index].process = .denying
            case 2: nodes[index].isFull = true
            default: break
            }
        }
        settle()
    }

    // MARK: The history

    private mutating func draw(below bound: Int) -> Int { Int(random.next(below: UInt64(bound))) }

    private func canWin(_ candidate: ModelNode) -> Bool {
        let supporters = candidate.voters.count { voter in
            let node = self[voter.name]
            return node.takesPart && node.epoch == candidate.epoch && node.position <= candidate.position
        }
        return candidate.kind == .voter && candidate.takesPart && supporters > candidate.voters.count / 2
    }

    /// A primary appends entries, each member gets a part of them, and those on a majority are acknowledged.
    private mutating func runTerm() {
        let newest = nodes.map(\.epoch).max()
        let candidates = nodes.indices.filter { nodes[$0].epoch == newest && canWin(nodes[$0]) }
        let leader = candidates[draw(below: candidates.count)]
        term += 1
        let start = nodes[leader].log.count
        nodes[leader].log += Array(repeating: term, count: 1 + draw(below: 6))
        let log = nodes[leader].log
        let reached = nodes.indices.filter { $0 == leader || (nodes[$0].epoch == newest && draw(below: 3) > 0) }
        for index in reached where index != leader {
            nodes[index].log = Array(log.prefix(start + 1 + draw(below: log.count - start)))
        }
        let voters = nodes[leader].voters
        let lengths = voters.map { self[$0.name].log.last == term ? self[$0.name].log.count : 0 }.sorted(by: >)
        let commit = lengths[voters.count / 2]
        for (offset, term) in log.prefix(commit).enumerated() { acknowledged[offset + 1] = term }
        for index in reached {
            let known = min(draw(below: commit + 1), nodes[index].log.count)
            nodes[index].commit = min(max(nodes[index].commit, known), nodes[index].log.count)
        }
    }

    /// Some nodes stay in the earlier epoch, where their logs can be longer.
    private mutating func promoteEarlier() {
        promote(0)
        for index in nodes.indices where nodes[index].kind != .witness && draw(below: 2) == 0 {
            follow(index, nodes[0])
            nodes[index].isApart = false
        }
        acknowledged = acknowledged.filter { !nodes[0].lacking(acknowledged).contains($0.key) }
        runTerm()
    }

    private mutating func strike(_ index: Int) {
        let length = nodes[index].log.count
        switch draw(below: 14) {
        case 0, 1: nodes[index].process = .down
        case 2, 3, 4: nodes[index].process = .gone
        case 5: nodes[index].process = .empty
        case 6 where length > 0:
            nodes[index].holes = [1 + draw(below: length), 1 + draw(below: length)]
            nodes[index].wasScrubbed = draw(below: 2) == 0
        case 7 where nodes.count > 1:
            nodes[index].log.removeLast(draw(below: length + 1))
            nodes[index].commit = min(nodes[index].commit, nodes[index].log.count)
            nodes[index].fault = .truncated
            nodes[index].process = .down
        case 8 where nodes.count > 1:
            nodes[index].fault = draw(below: 2) == 0 ? .unreadable : .stale
            nodes[index].process = .down
        // Only a member that commits don't need can fall so far behind.
        case 9 where nodes[index].kind != .witness && nodes[index].mayLackAfter != nil:
            nodes[index].isInSnapshot = length < acknowledged.count
        default: break
        }
    }

    // MARK: What nodes do

    mutating func promote(_ index: Int) {
        let name = nodes[index].name
        nodes[index].epoch += 1
        nodes[index].isInSnapshot = false
        nodes[index].members = nodes[index].members.filter { $0.kind != .witness }.map { member in
            var member = member
            member.kind = member.name == name ? .voter : .learner
            return member
        }
    }

    /// Repairs logs, elects a primary, and replicates its log.
    mutating func settle() {
        for index in nodes.indices where nodes[index].process == .running {
            let node = nodes[index]
            let isRepairable = node.holes.allSatisfy { hole in
                nodes.contains { other in
                    other.process == .running && other.kind != .witness && !other.holes.contains(hole)
                        && other.log.starts(with: node.log.prefix(hole))
                }
            }
            if isRepairable { nodes[index].holes = [] }
        }
        let winners = nodes.indices.filter { canWin(nodes[$0]) && !nodes[$0].isInSnapshot }
        let newest = winners.filter { nodes[$0].epoch == winners.map { nodes[$0].epoch }.max() }
        primary = newest.first { nodes[$0].holes.isEmpty } ?? newest.first
        guard let primary, nodes[primary].holes.isEmpty else { return }
        for member in nodes[primary].members where self[member.name].takesPart {
            follow(index(of: member.name), nodes[primary])
        }
    }

    private mutating func follow(_ index: Int, _ primary: ModelNode) {
        let node = nodes[index]
        let hasMore = node.epoch != primary.epoch && !primary.log.starts(with: node.log.prefix(node.commit))
        guard !hasMore, node.epoch <= primary.epoch else {
            nodes[index].isApart = true
            return
        }
        nodes[index].log = primary.log
        nodes[index].epoch = primary.epoch
        nodes[index].members = primary.members
        nodes[index].commit = min(node.commit, primary.log.count)
        nodes[index].isInSnapshot = false
    }

    /// Starts a node with an empty directory, as a new member.
    mutating func rejoin(_ name: String, as kind: Membership.Member.Kind, under primary: Int) {
        var node = ModelNode(name: name, incarnation: self[name].incarnation + 1)
        node.epoch = nodes[primary].epoch
        let listed = ListedNode(name: name, kind: kind, url: node.url, incarnation: "\(node.incarnation)")
        nodes[primary].members = nodes[primary].members.filter { $0.name != name } + [listed]
        term += 1
        nodes[primary].log.append(term)
        self[name] = node
        for member in nodes[primary].members where self[member.name].takesPart {
            follow(index(of: member.name), nodes[primary])
        }
    }
}
