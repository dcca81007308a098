import Foundation
import TandemRaft
import TestSelection
import XCTest

@testable import TandemClientCommands

/// Follows the planner through random disasters, and compares its steps with the truth that it can't see.
final class DoctorModelTests: XCTestCase {
    func testFollowingTheStepsLosesNoMoreThanAnnounced() throws {
        let seeds: UInt64 = testSize(1500, long: 20_000)
        var taken: Set<RecoveryStep.Action> = []
        var broken: Set<String> = []
        // These seeds found faults that the first 1,500 miss.
        let rare: [UInt64] = [2137, 11_679, 15_287]
        let troubled = seeds..<seeds * 3 / 2
        for seed in rare + Array(stride(from: 0, to: troubled.upperBound, by: testSize(7, long: 1))) {
            var recovery = ModelRecovery(seed: seed, hasTroubles: troubled.contains(seed))
            do {
                try recovery.run()
            } catch let violation as ModelRecovery.Violation {
                guard broken.insert(violation.rule).inserted else { continue }
                let history = recovery.steps.map(\.text).joined(separator: "\n\n")
                XCTFail("seed \(seed) breaks the rule: \(violation.rule)\n\(history)\n\(recovery.cluster)")
            }
            taken.formUnion(recovery.steps.map(\.action))
        }
        let expected: Set<RecoveryStep.Action> = [
            .nothing, .choose, .replace, .start, .inspect, .promote, .salvage, .restore, .restart, .free, .correct,
        ]
        XCTAssertEqual(expected.subtracting(taken), [])
    }
}

/// An operator who only follows the doctor.
private struct ModelRecovery {
    struct Violation: Error {
        var rule: String
    }

    private(set) var cluster: ModelCluster
    private(set) var steps: [RecoveryStep] = []
    private var call: DoctorCall

    init(seed: UInt64, hasTroubles: Bool) {
        cluster = ModelCluster(seed: seed)
        if hasTroubles { cluster.addTroubles() }
        call = DoctorCall(urls: (cluster.hasBalancer ? [ModelCluster.balancerURL] : []) + cluster.nodes.map(\.url))
    }

    mutating func run() throws {
        while steps.count < 25 {
            let (earlier, reports) = (cluster.survey(), cluster.survey())
            let listening = Set(cluster.nodes.filter { $0.process == .hung }.map(\.url))
            let planner = RecoveryPlanner(reports: reports, earlier: earlier, listening: listening, call: call)
            let step = planner.nextStep
            steps.append(step)
            let unknown = call.lost.filter { planner.evidence.knownNames?.contains($0) == false }
            // The operator may have named a witness before any node revealed the promotion that removed it.
            let isOwnCommand = steps.dropLast().last?.action != .start
            try require(unknown.isEmpty || !isOwnCommand, "the doctor accepts its own command")
            guard unknown.isEmpty else {
                call = call.forgetting(unknown)
                continue
            }
            try require(!["delete", "empty"].contains { step.summary.contains($0) }, "no directory is deleted")
            if step.mayLose != nil, step.action != .choose { try requireEveryMemberIsAccountedFor() }
            try requireSafeCommands(in: step)
            if let outage = cluster.outage { try require(step.summary.contains(outage), "an outage is shown") }
            guard try follow(step) else { return }
            cluster.settle()
        }
        throw Violation(rule: "the steps end")
    }

    private func require(_ condition: Bool, _ rule: String) throws {
        if !condition { throw Violation(rule: rule) }
    }

    private func requireSafeCommands(in step: RecoveryStep) throws {
        for command in step.commands {
            switch command[1] {
            case "backup", "promote":
                try require(!command.contains(ModelCluster.balancerURL), "a command for one node reaches only that")
            case "serve":
                try require(command.suffix(2) == ["--data", "DIR"], "a script must name the directory")
                try require(!step.text.contains("tandem serve"), "no printed command starts a node")
            default: break
            }
        }
    }

    private func requireEveryMemberIsAccountedFor() throws {
        let named = call.lost + call.stopped.map(\.name)
        let unnamed = cluster.nodes.filter { $0.process != .running && !named.contains($0.name) }
        // A promotion has removed the witness.
        try require(unnamed.allSatisfy { $0.kind == .witness && newestEpoch > 0 }, "silence is never loss")
    }

    private var newestEpoch: UInt64 { cluster.nodes.map(\.epoch).max() ?? 0 }

    /// The nodes whose messages a recovery could still read.
    private var usable: [ModelNode] {
        cluster.nodes.filter { node in
            [.running, .down].contains(node.process) && [nil, .truncated].contains(node.fault) && node.kind != .witness
        }
    }

    /// - Returns: whether the recovery continues.
    private mutating func follow(_ step: RecoveryStep) throws -> Bool {
        if let next = step.commands.last { call = try Self.parse(next) }
        switch step.action {
        case .nothing:
            try requireNothingIsMissing()
            try require(cluster.outage == nil, "a cluster that refuses writes needs a step")
        case .choose: try require(newestEpoch > 0, "only a promotion creates two sides")
        case .restore: try require(!usable.contains { $0.epoch == newestEpoch }, "a restore is the last resort")
        case .start where step.nodes.isEmpty: startEveryNode(after: step)
        case .start:
            try require(step.nodes.allSatisfy { cluster[$0].process != .hung }, "a hung node can't be started")
            start(step.nodes)
        case .restart:
            try require(step.nodes.allSatisfy { cluster[$0].process == .hung }, "only a hung node is restarted")
            start(step.nodes)
        case .free:
            try require(step.nodes.allSatisfy { cluster[$0].isFull }, "only a full disk needs space")
            for name in step.nodes { cluster[name].isFull = false }
        case .correct: try correct(step)
        case .inspect:
            cluster[step.nodes[0]].process = .down
            call.stopped.append(try StoppedNode(parsing: cluster[step.nodes[0]].line.text))
        case .replace: try replace(step)
        case .promote: try promote(step)
        case .salvage: try salvage(step)
        case .connect:
            // The model's links work, so only a candidate in the middle of a snapshot fails to be elected.
            let hasCause = cluster.outage != nil || cluster.nodes.contains(where: \.isInSnapshot)
            try require(hasCause, "an election that should succeed does")
        case .wait: throw Violation(rule: "a settled cluster gets a real step")
        }
        return ![.nothing, .choose, .restore, .connect].contains(step.action)
    }

    private static func parse(_ words: [String]) throws -> DoctorCall {
        func values(of option: String) -> [String] { zip(words, words.dropFirst()).filter { $0.0 == option }.map(\.1) }
        let stopped = try values(of: "--stopped").map { try StoppedNode(parsing: $0) }
        return DoctorCall(urls: values(of: "--url"), lost: values(of: "--lost"), stopped: stopped)
    }

    private mutating func correct(_ step: RecoveryStep) throws {
        let denying = cluster.nodes.filter { $0.process == .denying }
        try require(!denying.isEmpty, "a truthful operator is corrected only if a node denies access")
        try require(step.nodes.allSatisfy { cluster[$0].process == .denying }, "only such a node is named")
        try require(denying.allSatisfy { step.summary.contains("\($0.url): access denied") }, "each denial is shown")
        for node in denying { cluster[node.name].process = .running }
    }

    /// Follows the step for unknown members, which asks for the nodes' own URLs.
    private mutating func startEveryNode(after step: RecoveryStep) {
        cluster.hasBalancer = false
        call.urls = cluster.nodes.map(\.url)
        let restarts = step.summary.firstMatch(of: /restart what listens at [^.]+/)?.output ?? ""
        start(cluster.nodes.filter { $0.process != .hung || restarts.contains($0.url) }.map(\.name))
    }

    private mutating func start(_ names: [String]) {
        for name in names where !(call.lost + call.stopped.map(\.name)).contains(name) {
            let node = cluster[name]
            if node.process == .gone || node.process == .empty {
                call.lost.append(name)
            } else if node.fault != nil {
                call.stopped.append(node.line)
            } else {
                cluster[name].process = .running
                cluster[name].wasScrubbed = false
            }
        }
    }

    @discardableResult
    private func requireNothingIsMissing() throws -> Int {
        guard let primary = cluster.primary else { throw Violation(rule: "the cluster has a primary") }
        let node = cluster.nodes[primary]
        let isWhole = node.holes.isEmpty && (node.lacking(cluster.acknowledged).isEmpty || node.epoch < newestEpoch)
        try require(isWhole, "the primary has every message")
        return primary
    }

    private mutating func replace(_ step: RecoveryStep) throws {
        let primary = try requireNothingIsMissing()
        let name = step.nodes[0]
        try require(!cluster.nodes[primary].isFull, "no node can join a full primary")
        try require(!(cluster[name].takesPart && cluster[name].holes.isEmpty) || newestEpoch > 0, "a sound node stays")
        let options = step.commands[0]
        let isWitness = options.contains("--witness")
        try require(isWitness == (cluster[name].kind == .witness) || newestEpoch > 0, "a witness stays one")
        let kind: Membership.Member.Kind = isWitness ? .witness : options.contains("--learner") ? .learner : .voter
        cluster.rejoin(name, as: kind, under: primary)
    }

    private mutating func promote(_ step: RecoveryStep) throws {
        let node = cluster[step.nodes[0]]
        let acceptsLoss = step.commands.contains { $0.contains("--accept-loss") }
        try require(cluster.primary == nil && node.takesPart && node.holes.isEmpty, "the node accepts the promotion")
        try require(acceptsLoss == (node.mayLackAfter != nil), "only a possible loss is accepted")
        try require(!(acceptsLoss && node.isFull), "a promotion that skips ids has space to copy the log")
        try keepOnly(node, announcing: step.mayLose)
        cluster.promote(cluster.index(of: node.name))
    }

    private mutating func salvage(_ step: RecoveryStep) throws {
        let node = cluster[step.nodes[0]]
        try keepOnly(node, announcing: step.mayLose)
        for name in step.nodes.dropFirst() { cluster[name].process = .gone }
        let others = node.members.filter { $0.name != node.name }.map { cluster[$0.name] }
        try require(others.allSatisfy { $0.process == .gone }, "no other member can return after a salvage")
        if node.fault == .truncated { cluster.promote(cluster.index(of: node.name)) }
        cluster[node.name].holes = []
        cluster[node.name].fault = nil
        cluster[node.name].process = .running
    }

    /// Checks the choice of the survivor and the announced loss, and then forgets the lost messages.
    private mutating func keepOnly(_ node: ModelNode, announcing loss: RecoveryStep.Loss?) throws {
        try require(node.kind != .witness, "a witness is never chosen")
        let lost = node.lacking(cluster.acknowledged)
        try require(node.epoch == newestEpoch, "no node of an earlier epoch is chosen")
        let unannounced = lost.filter { id in
            let isListed = loss?.unreadableEntries == true && node.holes.contains(id)
            return !isListed && UInt64(id) <= loss?.after ?? .max
        }
        try require(unannounced.isEmpty, "the announced loss covers the real one")
        try requireNoBetterSource(than: node)
        cluster.acknowledged = cluster.acknowledged.filter { !lost.contains($0.key) }
    }

    private func requireNoBetterSource(than node: ModelNode) throws {
        var whole = node
        whole.holes = []
        let lost = whole.lacking(cluster.acknowledged).count
        for other in usable where other.epoch == node.epoch && !other.isInSnapshot && !node.isInSnapshot {
            try require(other.lacking(cluster.acknowledged).count >= lost, "no other source would keep more")
        }
    }
}
