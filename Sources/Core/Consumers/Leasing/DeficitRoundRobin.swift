import DequeModule

/// A source of jobs, as the scheduler `DeficitRoundRobin` below sees it. `Lane` is its subclass. Only the scheduler
/// changes these properties.
class Flow {
    enum State {
        /// The flow has no jobs.
        case idle
        /// The flow waits in line, or the current lease has visited it. A *new* flow has just got jobs, and goes before
        /// the *old* ones.
        case new, old
        /// The flow has jobs, but may not supply them.
        case blocked
    }

    /// The most jobs that one visit can take.
    static let quantumMax = 25

    final let priority: Int
    final fileprivate(set) var state = State.idle
    /// How many jobs the next visit may take; 0 for a full quantum.
    final fileprivate(set) var deficit = 0

    init(priority: Int) { self.priority = priority }

    final var isActive: Bool { state == .new || state == .old }
}

/// Deficit round robin. Newly active flows go first. It chooses the next flow, and how many jobs that may supply.
///
/// The flows wait in line. A *visit* lets the first one supply up to a *quantum* of jobs. If the lease fills up before
/// that, the rest is the flow's *deficit*, which it supplies to the next lease.
///
/// Each lease calls `begin`, then `next` for each visit, and finally `commit` or `rollBack`. A visit ends with
/// `charge`, `suspend` or `postpone`. A visited flow stays out of the line until the lease ends, so that a rollback can
/// restore the order. `docs/develop/leasing.md` has the rules and an example.
final class DeficitRoundRobin<Member: Flow> {
    /// One flow's turn to supply jobs.
    struct Visit {
        let flow: Member
        /// The most jobs that the flow may supply.
        let allowance: Int
        /// Whether the current lease visits the flow for the first time.
        let isFirst: Bool
    }

    /// A visit in which the flow has supplied jobs.
    private struct ServedVisit {
        let flow: Member
        /// The part of the allowance that did not fit into the lease.
        let deficit: Int
    }

    /// The line of each priority. `ActiveLists` decides whether a new or an old flow is next.
    private var lists: [ActiveLists<Member>]
    /// How many jobs a full visit may take.
    private(set) var quantum = 1
    /// How many jobs must be leased until every flow has had the current quantum. Only then may the quantum shrink.
    /// Otherwise small leases could always give the same flows a short visit.
    private var jobsLeftInRound = 0
    /// Whether a flow that gets jobs starts as `.new`. False until a quantum exceeds 1, because a round of single jobs
    /// is short enough to wait for.
    private var prefersNewFlows = false

    /// The flows that the current lease has removed from the lists, in order.
    private var visited: [Member] = []
    /// The flows that supplied a job at their latest visit. The current lease may visit them again, in this order.
    private var served: Deque<ServedVisit> = []

    init(priorities: Int) { lists = Array(repeating: ActiveLists(), count: priorities) }

    var highestActivePriority: Int? { lists.lastIndex { !$0.isEmpty } }

    func hasFlows(at priority: Int) -> Bool { !lists[priority].isEmpty }

    /// The next flows, roughly in the order of their visits.
    func upcoming(at priority: Int) -> some Sequence<Member> { lists[priority].all }

    /// Reports that a flow has jobs. Its first visit takes one, so that large flows don't delay a small one.
    func activate(_ flow: Member) {
        guard flow.state == .idle else { return }
        flow.deficit = 1
        flow.state = prefersNewFlows ? .new : .old
        lists[flow.priority].append(flow)
    }

    /// Returns a blocked flow to the back of the round.
    func unblock(_ flow: Member) {
        guard flow.state == .blocked else { return }
        flow.state = .old
        lists[flow.priority].append(flow)
    }

    func removeAll(where isRemoved: (Member) -> Bool) {
        for priority in lists.indices { lists[priority].removeAll(where: isRemoved) }
    }

    // MARK: One lease

    /// Starts a lease of up to `size` jobs, and adjusts the quantum to it.
    ///
    /// - Parameters:
    ///   - flowLimit: the most jobs that one flow can supply to a lease; nil if there is no limit.
    ///   - flowCount: how many flows the queue has, apart from its plain lane.
    func begin(size: Int, flowLimit: Int?, flowCount: Int) {
        precondition(visited.isEmpty, "the previous lease was neither committed nor rolled back")
        for priority in lists.indices { lists[priority].saveCredit() }
        let wanted = Self.idealQuantum(forLeaseOf: size, flowLimit: flowLimit)
        let hasFinishedRound = jobsLeftInRound <= 0
        guard wanted >= quantum || hasFinishedRound else { return }
        quantum = wanted
        // Enough for this lease, and then a full visit of every flow.
        jobsLeftInRound = size + quantum * flowCount
    }

    /// A quarter of the lease, so that several flows share it.
    private static func idealQuantum(forLeaseOf size: Int, flowLimit: Int?) -> Int {
        var quantum = min(size / 4, Flow.quantumMax)
        if let flowLimit { quantum = min(quantum, flowLimit) }
        return max(quantum, 1)
    }

    /// Starts a visit. Every flow is visited once before any is visited again.
    ///
    /// - Parameter drainsFlows: whether to stay with a flow instead, until it supplies no more jobs.
    func next(at priority: Int, drainsFlows: Bool) -> Visit? {
        let staysWithFlow = drainsFlows && !served.isEmpty
        if !staysWithFlow, let flow = lists[priority].popFirst() {
            precondition(flow.isActive, "an idle or blocked flow is in a list")
            visited.append(flow)
            let allowance = flow.deficit > 0 ? min(flow.deficit, quantum) : quantum
            return Visit(flow: flow, allowance: allowance, isFirst: true)
        }
        // The line is empty or must wait, so a flow that has supplied jobs to this lease gets another visit.
        guard let earlier = served.popFirst() else { return nil }
        return Visit(flow: earlier.flow, allowance: quantum, isFirst: false)
    }

    /// Ends a visit. A flow that has supplied nothing is not visited again in this lease.
    func charge(_ visit: Visit, jobs: Int, isLeaseFull: Bool) {
        precondition(jobs <= visit.allowance, "a flow has exceeded its allowance")
        guard jobs > 0 else { return }
        // `ActiveLists.popFirst` has charged for one job. Any further ones count towards the old flows' share.
        lists[visit.flow.priority].chargeOld(jobs - 1)
        let deficit = isLeaseFull ? visit.allowance - jobs : 0
        served.append(ServedVisit(flow: visit.flow, deficit: deficit))
    }

    /// Ends a first visit without a job, and makes the flow idle or blocked. A rollback does not undo this.
    func suspend(_ visit: Visit, as state: Flow.State) {
        precondition(visit.isFirst && visited.last === visit.flow, "only the latest first visit can suspend its flow")
        visited.removeLast()
        visit.flow.state = state
        assert(!visit.flow.isActive, "a suspended flow is in no list")
    }

    /// Ends a visit without a job, and keeps the flow's place for the next lease.
    func postpone(_ visit: Visit) {
        guard visit.isFirst else { return }
        precondition(visited.last === visit.flow, "only the latest visit can be postponed")
        visited.removeLast()
        lists[visit.flow.priority].prepend(visit.flow)
    }

    /// Returns the visited flows to the lists, so that the next lease continues the round where this one ends.
    func commit(jobs: Int, flowCount: Int, hasJobs: (Member) -> Bool) {
        jobsLeftInRound -= jobs
        if quantum > 1, flowCount > 0 { prefersNewFlows = true }
        let last = served.last
        // The flows line up again, beginning with the one after the last served. If the lease took `a b c a`, the line
        // is `b c a`, unless `a` has a deficit.
        var start = 0
        if let last, let position = visited.lastIndex(where: { $0 === last.flow }) { start = position + 1 }
        for offset in visited.indices {
            let flow = visited[(start + offset) % visited.count]
            // Only the last served flow can have had its visit cut short.
            flow.deficit = 0
            if let last, last.flow === flow { flow.deficit = last.deficit }
            requeue(flow, hasJobs: hasJobs(flow))
        }
        endLease()
    }

    /// Returns the visited flows to the places that they had before the lease.
    func rollBack() {
        for flow in visited.reversed() { lists[flow.priority].prepend(flow) }
        for priority in lists.indices { lists[priority].restoreCredit() }
        endLease()
    }

    /// A flow with a deficit stays in front, so that the next lease completes its visit.
    private func requeue(_ flow: Member, hasJobs: Bool) {
        flow.state = hasJobs ? .old : .idle
        guard hasJobs else { return }
        if flow.deficit > 0 {
            lists[flow.priority].prepend(flow)
        } else {
            lists[flow.priority].append(flow)
        }
    }

    private func endLease() {
        visited.removeAll(keepingCapacity: true)
        served.removeAll(keepingCapacity: true)
    }
}
