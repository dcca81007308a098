import Consumers
import HTTPAPI
import HTTPServer
import Messaging
import Replica
import Security
import TandemAPI

/// Applies requests to a copy of the set-up, with the parsers, scopes and decisions of the real routes.
final class Rehearsal {
    /// What the requests do besides changing the set-up.
    private(set) var notices: [SetupPreview.Notice] = []

    private let before: Setup
    private var after: Setup
    private let step: ConsumerAttempt
    /// Its batches are never proposed.
    private let dispatcher: ConsumerDispatcher
    private var changed: Set<ExactText> = []
    /// The consumers that were removed or moved to another position.
    private var reset: Set<ExactText> = []

    init(from setup: Setup, _ step: ConsumerAttempt) {
        before = setup
        after = setup
        self.step = step
        var stamp = HybridTimestamp(millisecondsSinceEpoch: step.now.millisecondsSinceEpoch + 1)
        let environment = ConsumerDispatcher.Environment(
            stamp: {
                stamp = HybridTimestamp(rawValue: stamp.rawValue + 1)
                return stamp
            },
            hasSpace: { _, _ in true },
            lastInheritedStamp: .zero,
            lastAvailable: step.now,
            sweepInterval: .seconds(1)
        )
        dispatcher = ConsumerDispatcher(setup.consumers.state, environment: environment)
        // Only the real request checks the cluster's format.
        dispatcher.features = .all
    }

    /// - Throws: the problem of the first request that would be refused, with its `position`.
    func run(_ changes: [JSONFields]) throws -> SetupDifference {
        for (index, change) in changes.enumerated() {
            do {
                try apply(change)
            } catch var problem as Problem {
                problem.members.position = index + 1
                throw problem
            }
        }
        after.consumers = ConsumerSnapshot(dispatcher.state, log: before.consumers.log)
        let queues = changed.sorted().map {
            QueueChange(name: $0, old: before.consumers[$0], new: after.consumers[$0], isReset: reset.contains($0))
        }
        return SetupDifference(before: before, after: after, queues: queues)
    }

    private func apply(_ change: JSONFields) throws {
        let method = try change.requiredString("method")
        guard ["PUT", "PATCH", "DELETE", "POST"].contains(method) else {
            throw Problem.invalidField("method", "must be PUT, PATCH, DELETE or POST")
        }
        let (route, name) = try Self.route(of: change.requiredString("path"))
        let isPatch = method == "PATCH"
        func body(_ names: [String], ignoring ignored: [String] = []) throws -> JSONFields {
            guard let fields = try change.object("body", names: names, ignoring: ignored) else {
                throw Problem.invalidField("body", "is missing; it must be the body of the \(method) request")
            }
            return fields
        }
        if route.hasPrefix("/retention") { try step.caller.require(.admin) }
        if route.hasPrefix("/consumers/") { try step.caller.requireInsidePrefix(name) }
        switch "\(method) \(route)" {
        case "PUT /consumers/NAME", "PATCH /consumers/NAME":
            let names = SettingsPatch.fieldNames.filter { !isPatch || $0 != "after" }
            try set(name, to: body(names, ignoring: SettingsPatch.readOnlyNames), isPatch: isPatch)
        case "DELETE /consumers/NAME": try reset(name, by: .remove)
        case "POST /consumers/NAME/seek": try reset(name, by: .seek(body(["after"]).seekPosition()))
        case "POST /consumers/NAME/redrive":
            let consumer = try step.caller.consumer(name, in: before.consumers)
            notices += try RedriveRequest(body(RedriveRequest.names)).notices(for: consumer, in: before.consumers)
        case "PUT /retention":
            let fields = try body(ResourceKind.policy.fieldNames)
            after.policy = try RetentionPolicy(fields, bytesMin: RetentionPolicy.bytesMin)
            after.options.apply(try RetentionOptions(fields))
        case "PUT /retention/rules/NAME", "PATCH /retention/rules/NAME":
            let patch = try RulePatch(name: name, body(RulePatch.fieldNames, ignoring: RulePatch.readOnlyNames))
            let rule = try patch.applied(to: isPatch ? existingRule(name) : nil)
            if let other = after.rules.conflict(with: rule) { throw Problem(.conflict(other.name), of: rule) }
            after.rules.set(rule)
        case "DELETE /retention/rules/NAME": after.rules.remove(try existingRule(name).name)
        default:
            let rule = "must be that of a request that changes a consumer, a retention rule or the policy"
            throw Problem.invalidField("path", "\(rule), such as PATCH /consumers/jobs")
        }
    }

    /// Returns the path with `NAME` in place of the name, which is empty if the path has none.
    private static func route(of path: String) throws(Problem) -> (route: String, name: ExactText) {
        var segments = path.utf8.split(separator: UInt8(ascii: "/"), maxSplits: 4, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let index = path.hasPrefix("/retention") ? 3 : 2
        guard index < segments.count else { return (path, "") }
        guard !path.contains("?"), let name = PercentDecoding.decode(segments[index].utf8, plusIsSpace: false) else {
            throw .invalidField("path", "must be percent-encoded, and have no query")
        }
        if let rule = Draft.partyViolation(name) { throw .invalidField("path", "has a name that \(rule)") }
        segments[index] = "NAME"
        return (segments.joined(separator: "/"), ExactText(name))
    }

    private func existingRule(_ name: ExactText) throws(Problem) -> RetentionRule {
        guard let rule = after.rules[name] else { throw RetentionRule.missing }
        return rule
    }

    private func set(_ name: ExactText, to body: JSONFields, isPatch: Bool) throws {
        let origins = step.node.configuration.pushOrigins
        let change = try SettingsChange(body, isPatch: isPatch, by: step.caller, pushOrigins: origins)
        let skipped = change.mayChangeFilter ? Departures() : nil
        let request = step.access.updateRequest(for: name, start: change.start, skipping: skipped) {
            try change.applied(to: $0)
        }
        try decide(request, on: name)
    }

    private func reset(_ name: ExactText, by operation: ConsumerOperation) throws {
        let consumer = try step.caller.consumer(name, in: ConsumerSnapshot(dispatcher.state))
        try step.caller.require(operation, on: consumer.settings)
        try decide(.consumer(name, operation), on: name)
        reset.insert(name)
    }

    private func decide(_ request: ConsumerRequest, on name: ExactText) throws {
        dispatcher.begin(log: before.consumers.log, lastIndex: before.consumers.log.applied)
        _ = dispatcher.decide(request, for: 0)
        switch dispatcher.takeBatch()?.replies.last?.result {
        case .failure(.updateRejected(let rejection))?: throw rejection.error
        case .failure(let error)?: throw Problem(error)
        case .success?, nil: changed.insert(name)
        }
    }
}
