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

    private var lists: [ActiveLists<Member>]
    private(set) var blockedCount = 0
    private(set) var quantum = 1
    /// The quantum shrinks only after a round. Otherwise small leases could always give the same flows a short visit.
    private var jobsLeftInRound = 0
    /// False until a quantum exceeds 1, because a round of single jobs is short enough to wait for.
    private var prefersNewFlows = false

    /// The flows that the current lease has removed from the lists, in order.
    private var visited: [Member] = []
    /// Those of them that may have more jobs.
    private var revisits: Deque<Member> = []
    private var lastServed: (flow: Member, deficit: Int)?

    init(priorities: Int) { lists = Array(repeating: ActiveLists(), count: priorities) }

    var highestActivePriority: Int? { lists.lastIndex { !$0.isEmpty } }

    func hasFlows(at priority: Int) -> Bool { !lists[priority].isEmpty }

    /// The next flows, roughly in the order of their visits.
    func upcoming(at priority: Int, limit: Int) -> some Collection<Member> { lists[priority].prefix(limit) }

    /// Reports that a flow has jobs. Its first visit takes one, so that large flows don't delay a small one.
    func activate(_ flow: Member) {
        guard flow.state == .idle else { return }
        flow.deficit = 1
        lists[flow.priority].append(flow, as: prefersNewFlows ? .new : .old)
    }

    func unblock(_ flow: Member) {
        guard flow.state == .blocked else { return }
        forget(flow)
        lists[flow.priority].append(flow, as: .old)
    }

    /// Stops counting a flow as blocked. An active flow stays in its list until its next visit.
    func forget(_ flow: Member) {
        guard flow.state == .blocked else { return }
        precondition(blockedCount > 0, "a blocked flow was not counted")
        flow.state = .idle
        blockedCount -= 1
    }

    func removeAll(where isRemoved: (Member) -> Bool) {
        for priority in lists.indices { lists[priority].removeAll(where: isRemoved) }
    }

    // MARK: One lease

    /// - Parameter flowLimit: the most jobs that one flow can supply to a lease.
    func begin(size: Int, flowLimit: Int, flowCount: Int) {
        precondition(visited.isEmpty, "the previous lease was neither committed nor rolled back")
        let wanted = max(min(size / 4, quantumMax, flowLimit), 1)
        guard wanted >= quantum || jobsLeftInRound <= 0 else { return }
        quantum = wanted
        jobsLeftInRound = size + quantum * flowCount
    }

    /// Starts a visit. Unless `drainsFlows` is set, every flow is visited once before any is visited again.
    func next(at priority: Int, drainsFlows: Bool) -> Visit? {
        let staysWithFlow = drainsFlows && !revisits.isEmpty
        guard !staysWithFlow, let flow = lists[priority].popFirst() else {
            return revisits.popFirst().map { Visit(flow: $0, allowance: quantum, isFirst: false) }
        }
        precondition(flow.isActive, "an idle or blocked flow is in a list")
        visited.append(flow)
        return Visit(flow: flow, allowance: flow.deficit > 0 ? min(flow.deficit, quantum) : quantum, isFirst: true)
    }

    /// Ends a visit. A flow that has supplied nothing is not visited again in this lease.
    func charge(_ visit: Visit, jobs: Int, isLeaseFull: Bool) {
        precondition(jobs <= visit.allowance, "a flow has exceeded its allowance")
        guard jobs > 0 else { return }
        lists[visit.flow.priority].chargeOld(jobs - 1)
        lastServed = (visit.flow, isLeaseFull ? visit.allowance - jobs : 0)
        revisits.append(visit.flow)
    }

    /// Ends a first visit, and makes the flow idle or blocked. A rollback does not undo this.
    func suspend(_ visit: Visit, as state: Flow.State) {
        precondition(visit.isFirst && visited.last === visit.flow, "only the latest first visit can suspend its flow")
        visited.removeLast().state = state
        if state == .blocked { blockedCount += 1 }
    }

    /// Ends a visit, and keeps the flow's place for the next lease.
    func postpone(_ visit: Visit) {
        guard visit.isFirst else { return }
        precondition(visited.last === visit.flow, "only the latest visit can be postponed")
        lists[visit.flow.priority].prepend(visited.removeLast())
    }

    /// Returns the visited flows to the lists, so that the next lease continues the round where this one ends.
    func commit(jobs: Int, flowCount: Int, hasJobs: (Member) -> Bool) {
        jobsLeftInRound -= jobs
        if quantum > 1, flowCount > 0 { prefersNewFlows = true }
        let start = visited.lastIndex { $0 === lastServed?.flow }.map { $0 + 1 } ?? 0
        for offset in visited.indices {
            let flow = visited[(start + offset) % visited.count]
            lists[flow.priority].commitCharges()
            flow.deficit = if let lastServed, lastServed.flow === flow { lastServed.deficit } else { 0 }
            flow.state = hasJobs(flow) ? .old : .idle
            guard flow.isActive else { continue }
            if flow.deficit > 0 {
                lists[flow.priority].prepend(flow)
            } else {
                lists[flow.priority].append(flow, as: .old)
            }
        }
        endLease()
    }

    func rollBack() {
        for flow in visited.reversed() { lists[flow.priority].prepend(flow) }
        for priority in lists.indices { lists[priority].cancelCharges() }
        endLease()
    }

    private func endLease() {
        visited.removeAll(keepingCapacity: true)
        revisits.removeAll(keepingCapacity: true)
        lastServed = nil
    }
}

private let quantumMax = 25

/// The active flows of one priority.
///
/// In a *pass*, each new flow supplies one job. The old flows then supply as many, so that new ones can't starve them.
private struct ActiveLists<Member: Flow> {
    private var old: Deque<Member> = []
    private var new: Deque<Member> = []
    /// How many jobs each list may still supply before the next pass.
    private var credit = (new: 0, old: 0)
    private var committedCredit = (new: 0, old: 0)

    var isEmpty: Bool { old.isEmpty && new.isEmpty }

    mutating func append(_ flow: Member, as state: Flow.State) {
        flow.state = state
        if state == .new { new.append(flow) } else { old.append(flow) }
    }

    mutating func prepend(_ flow: Member) { flow.state == .new ? new.prepend(flow) : old.prepend(flow) }

    /// Removes the next flow, and charges its list for one job.
    mutating func popFirst() -> Member? {
        guard !isEmpty else { return nil }
        let beginsPass = credit.new == 0 && (credit.old <= 0 || old.isEmpty)
        if beginsPass { credit = (new.count, min(credit.old, 0) + min(new.count, old.count)) }
        if credit.new > 0, let flow = new.popFirst() {
            credit.new -= 1
            return flow
        }
        credit.new = 0
        chargeOld(1)
        precondition(!old.isEmpty, "a pass has skipped a new flow")
        return old.removeFirst()
    }

    /// The debt is limited to one quantum, so that it does not grow while no flow is new.
    mutating func chargeOld(_ jobs: Int) { credit.old = max(credit.old - jobs, -quantumMax) }

    mutating func commitCharges() { committedCredit = credit }

    mutating func cancelCharges() { credit = committedCredit }

    mutating func removeAll(where isRemoved: (Member) -> Bool) {
        old.removeAll(where: isRemoved)
        new.removeAll(where: isRemoved)
    }

    func prefix(_ limit: Int) -> some Collection<Member> {
        (0..<min(limit, old.count + new.count)).lazy.map { (index: Int) -> Member in
            index < new.count ? new[index] : old[index - new.count]
        }
    }
}
