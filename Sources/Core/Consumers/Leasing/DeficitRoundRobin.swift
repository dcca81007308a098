import DequeModule

/// A source of jobs, as `DeficitRoundRobin` sees it. Only the scheduler changes these properties.
class Flow {
    enum State {
        /// The flow has no jobs.
        case idle
        /// The flow is in the list of that name, or the current lease has visited it.
        case new, old
        /// The flow has jobs, but may not supply them.
        case blocked
    }

    final let priority: Int
    final fileprivate(set) var state = State.idle
    /// How many jobs the next visit may take; 0 for a full quantum.
    final fileprivate(set) var deficit = 0

    init(priority: Int) { self.priority = priority }

    final var isActive: Bool { state == .new || state == .old }
}

/// Deficit round robin. Newly active flows go first. It chooses the next flow, and how many jobs that may supply.
///
/// Each lease calls `begin`, then `next` for each visit, and finally `commit` or `rollBack`.
/// `docs/develop/leasing.md` has the rules and an example.
final class DeficitRoundRobin<Member: Flow> {
    struct Visit {
        let flow: Member
        let allowance: Int
        /// Whether the current lease visits the flow for the first time.
        let isFirst: Bool
    }

    /// How many jobs each list may still supply. In a *pass*, each new flow supplies one job. The old flows then supply
    /// as many, so that new ones can't starve them.
    typealias Credit = (new: Int, old: Int)

    private let quantumMax = 25
    /// The two lists of active flows, and their credit, by priority.
    private var new: [Deque<Member>]
    private var old: [Deque<Member>]
    private(set) var credits: [Credit]
    private(set) var quantum = 1
    /// The quantum shrinks only after a round. Otherwise small leases could always give the same flows a short visit.
    private var jobsLeftInRound = 0
    /// False until a quantum exceeds 1, because a round of single jobs is short enough to wait for.
    private var prefersNewFlows = false

    /// The flows that the current lease has removed from the lists, in order.
    private var visited: [Member] = []
    /// Those of them that supplied a job at their latest visit, and so may have more.
    private var served: Deque<(flow: Member, deficit: Int)> = []

    init(priorities: Int) {
        new = Array(repeating: [], count: priorities)
        old = new
        credits = Array(repeating: (0, 0), count: priorities)
    }

    func hasFlows(at priority: Int) -> Bool { !new[priority].isEmpty || !old[priority].isEmpty }

    /// The next flows, roughly in the order of their visits.
    func upcoming(at priority: Int) -> some Sequence<Member> { [new[priority], old[priority]].joined() }

    /// Reports that a flow has jobs. Its first visit takes one, so that large flows don't delay a small one.
    func activate(_ flow: Member) {
        guard flow.state == .idle else { return }
        flow.deficit = 1
        append(flow, as: prefersNewFlows ? .new : .old)
    }

    func unblock(_ flow: Member) { if flow.state == .blocked { append(flow, as: .old) } }

    func removeAll(where isRemoved: (Member) -> Bool) {
        new = new.map { $0.filter { !isRemoved($0) } }
        old = old.map { $0.filter { !isRemoved($0) } }
    }

    // MARK: One lease

    /// - Parameter flowLimit: the most jobs that one flow can supply to a lease.
    func begin(size: Int, flowLimit: Int, flowCount: Int) {
        precondition(visited.isEmpty, "the previous lease was neither committed nor rolled back")
        served.removeAll(keepingCapacity: true)
        let wanted = max(min(size / 4, quantumMax, flowLimit), 1)
        guard wanted >= quantum || jobsLeftInRound <= 0 else { return }
        quantum = wanted
        jobsLeftInRound = size + quantum * flowCount
    }

    /// Starts a visit. Unless `drainsFlows` is set, every flow is visited once before any is visited again.
    func next(at priority: Int, drainsFlows: Bool) -> Visit? {
        let staysWithFlow = drainsFlows && !served.isEmpty
        guard !staysWithFlow, hasFlows(at: priority) else {
            return served.popFirst().map { Visit(flow: $0.flow, allowance: quantum, isFirst: false) }
        }
        let flow = removeFirst(at: priority, charging: &credits[priority])
        precondition(flow.isActive, "an idle or blocked flow is in a list")
        visited.append(flow)
        return Visit(flow: flow, allowance: flow.deficit > 0 ? min(flow.deficit, quantum) : quantum, isFirst: true)
    }

    /// Ends a visit. A flow that has supplied nothing is not visited again in this lease.
    func charge(_ visit: Visit, jobs: Int, isLeaseFull: Bool) {
        precondition(jobs <= visit.allowance, "a flow has exceeded its allowance")
        guard jobs > 0 else { return }
        credits[visit.flow.priority].old -= jobs - 1
        served.append((visit.flow, isLeaseFull ? visit.allowance - jobs : 0))
    }

    /// Ends a first visit without a job. The flow keeps its place if it stays active. A rollback does not undo this.
    func suspend(_ visit: Visit, as state: Flow.State) {
        precondition(visit.isFirst && visited.last === visit.flow, "only the latest first visit can suspend its flow")
        visited.removeLast().state = state
        if visit.flow.isActive { prepend(visit.flow) }
    }

    /// Returns the visited flows to the lists, so that the next lease continues the round where this one ends.
    func commit(jobs: Int, flowCount: Int, hasJobs: (Member) -> Bool) {
        jobsLeftInRound -= jobs
        if quantum > 1, flowCount > 0 { prefersNewFlows = true }
        let last = served.last
        let start = visited.lastIndex { $0 === last?.flow }.map { $0 + 1 } ?? 0
        for flow in visited[start...] + visited[..<start] {
            flow.deficit = if let last, last.flow === flow { last.deficit } else { 0 }
            flow.state = hasJobs(flow) ? .old : .idle
            guard flow.isActive else { continue }
            if flow.deficit > 0 { prepend(flow) } else { append(flow, as: .old) }
        }
        visited.removeAll(keepingCapacity: true)
    }

    func rollBack(to credits: [Credit]) {
        while let flow = visited.popLast() { prepend(flow) }
        self.credits = credits
    }

    private func append(_ flow: Member, as state: Flow.State) {
        flow.state = state
        if state == .new { new[flow.priority].append(flow) } else { old[flow.priority].append(flow) }
    }

    private func prepend(_ flow: Member) {
        if flow.state == .new { new[flow.priority].prepend(flow) } else { old[flow.priority].prepend(flow) }
    }

    /// Removes the next flow, and charges its list for one job.
    private func removeFirst(at priority: Int, charging credit: inout Credit) -> Member {
        let (newCount, oldCount) = (new[priority].count, old[priority].count)
        // The debt is limited to one quantum, so that it does not grow while no flow is new.
        let debt = min(max(-credit.old, 0), quantumMax)
        let beginsPass = credit.new == 0 && (credit.old <= 0 || oldCount == 0)
        if beginsPass { credit = (newCount, min(newCount, oldCount) - debt) }
        let takesNew = credit.new > 0 && newCount > 0
        credit = takesNew ? (credit.new - 1, credit.old) : (0, credit.old - 1)
        return takesNew ? new[priority].removeFirst() : old[priority].removeFirst()
    }
}
