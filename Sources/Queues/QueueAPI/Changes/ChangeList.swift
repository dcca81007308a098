import HTTPTypes
import TandemBroker
import TandemConsumers
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// A list of changes that has passed its checks and its rehearsal.
struct ChangeList {
    private struct Resource: Hashable {
        let kind: ResourceKind
        let name: ExactText

        func isUnchanged(in latest: ConsumerSnapshot, since read: ConsumerSnapshot) -> Bool {
            switch kind {
            case .consumer:
                let (old, new) = (read[name], latest[name])
                return old?.created == new?.created && old?.settings == new?.settings && old?.periods == new?.periods
            case .hook: return read.state.hooks[name] == latest.state.hooks[name]
            case .recurring: return read.state.recurring[name]?.definition == latest.state.recurring[name]?.definition
            case .rule, .policy: return true
            }
        }
    }

    static let example: String = #"{"changes":[{"method":"DELETE","path":"/consumers/jobs"}]}"#
    private static let previewedMax: Int = 10_000

    let began = MonotonicInstant.now
    /// What the requests would do one by one, without cutovers.
    let difference: SetupDifference
    let rehearsal: Rehearsal
    /// The queues for which the list chooses a position. A cutover would override it.
    let positioned: Set<ExactText>
    /// The draining queues that the list changes without making them receive again.
    let stillDraining: Set<ExactText>
    /// The position in the list of each request that creates a queue.
    private let creations: [(name: ExactText, position: Int)]
    private let resources: Set<Resource>
    private let retentionIndex: UInt64

    init(_ body: JSONFields, isAtomic: Bool, _ snapshot: ConsumerSnapshot, _ step: ConsumerAttempt) throws {
        let status = step.replica.status
        let limit = isAtomic ? SetupTransaction.changesMax : Self.previewedMax
        let changes = try ListedChange.all(in: body, limit: limit, isAtomic: isAtomic)
        resources =
            isAtomic
            ? try Self.verify(changes, Expectation(snapshot: snapshot, status: status, caller: step.caller)) : []
        let rehearsal = Rehearsal(on: snapshot, isAtomic: isAtomic, step)
        for change in changes where change.method != .get {
            try change.reportingPosition { try rehearsal.apply(change) }
        }
        self.rehearsal = rehearsal
        difference = rehearsal.difference
        let puts = changes.filter { $0.kind == .consumer && $0.method == .put && snapshot[$0.name] == nil }
        creations = puts.map { ($0.name, $0.position) }
        positioned = Set(try puts.filter { try $0.fields.object("body")?["after"] != nil }.map(\.name))
        let patches = changes.filter { $0.kind == .consumer && $0.isPatch && snapshot[$0.name]?.isDraining == true }
        stillDraining = Set(try patches.filter { try !$0.endsDraining() }.map(\.name))
        retentionIndex = status.appliedIndex
    }

    func mentions(queue name: ExactText) -> Bool { resources.contains(Resource(kind: .consumer, name: name)) }

    /// Refuses a new queue that would skip jobs because of a removed one with a wider filter.
    ///
    /// - Parameter cutOver: the queues that begin at a cutover, and so get no stored jobs in any case.
    func requireNoSkippedJobs(
        in after: ConsumerSnapshot,
        except cutOver: Set<ExactText>,
        _ step: ConsumerAttempt
    )
        async throws
    {
        let exempt = cutOver.union(difference.queues.filter(\.hasChosenStart).map(\.name))
        let before = difference.before.consumers
        for (name, position) in creations where !exempt.contains(name) {
            guard let settings = after[name]?.settings else { continue }
            do {
                try await SkippedJobs.refuse(forNew: name, with: settings, in: before, step) { after }
            } catch var problem as Problem {
                problem.members.position = position
                throw problem
            }
        }
    }

    /// Checks the replays of the queues whose filters the list leaves as they are.
    func requireNoJobDroppedByReplay(_ step: ConsumerAttempt) async throws {
        let (before, after) = (difference.before.consumers, difference.after.consumers)
        for case .consumer(let name, .seek(.after(let id), let skip, _, _, _, _), _) in rehearsal.requests
        where skip != true {
            guard let queue = before[name], queue.settings.filter == after[name]?.settings.filter else { continue }
            try await ReplayGuard(queue: queue, snapshot: before, step: step).requireNoDroppedJob(after: id)
        }
    }

    private static func verify(_ changes: [ListedChange], _ expectation: Expectation) throws -> Set<Resource> {
        var resources: Set<Resource> = []
        for change in changes {
            try change.reportingPosition {
                guard let kind = change.kind else { throw ListedChange.unknownPath }
                guard resources.insert(Resource(kind: kind, name: change.name)).inserted else {
                    throw Problem.invalidField("path", "is in the list twice; combine the two requests")
                }
                try expectation.caller.requireAccess(to: change)
                try expectation.verify(change, of: kind)
            }
        }
        return resources
    }

    /// A transaction that fails if any listed definition has changed since the rehearsal, or if a replay has outdated
    /// the count of the jobs that a new filter skips.
    ///
    /// - Parameter drained: these queues must also still be empty.
    func transaction(of steps: [SetupTransaction.Step], drained: [Consumer]) -> SetupTransaction {
        var transaction = SetupTransaction(steps)
        transaction.directives = rehearsal.directives
        if resources.contains(where: { [.rule, .policy].contains($0.kind) }) {
            transaction.retentionBasis = retentionIndex
        }
        let refiltered: [ExactText] = steps.compactMap { if case .refilter(let name, _, _) = $0 { name } else { nil } }
        transaction.isCurrent = { [resources, read = difference.before.consumers] latest in
            resources.allSatisfy { $0.isUnchanged(in: latest, since: read) }
                && !refiltered.contains { latest.state.hasReplayed($0, since: read.state) }
                && drained.allSatisfy { old in
                    latest[old.name].map { $0.counts.total == 0 && $0.after >= old.after } == true
                }
        }
        return transaction
    }
}
