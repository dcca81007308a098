import DequeModule

/// Chooses which flow of one priority supplies the next job. A `Flow` is a source of jobs, such as one group of a
/// queue, and is *active* while it can supply any. `DeficitRoundRobin` takes it from here, and puts it back afterwards.
///
/// A flow that has just become active is *new*, and goes before the *old* ones. So that new flows can't starve those,
/// the two lists alternate in *passes*: each new flow supplies one job, and then the old flows supply as many, but at
/// most one for each old flow. With 5 new and 3 old flows, a pass is 5 jobs from new flows and then 3 from old ones.
///
/// This is rule 8 in `docs/develop/leasing.md`.
struct ActiveLists<Member: Flow> {
    /// How many jobs each list may still supply before the next pass.
    private struct Credit {
        var new = 0
        /// Negative if the old flows have supplied more than their share. The next pass deducts that *debt*.
        var old = 0
    }

    private var new: Deque<Member> = []
    private var old: Deque<Member> = []
    private var credit = Credit()
    /// The credit at the start of the current lease, which a rollback restores.
    private var savedCredit = Credit()

    var isEmpty: Bool { new.isEmpty && old.isEmpty }

    /// The new flows, and then the old ones.
    var all: some Sequence<Member> { [new, old].joined() }

    /// Adds a flow at the back of the list that its state names.
    mutating func append(_ flow: Member) {
        assert(flow.isActive, "only an active flow is in a list")
        if flow.state == .new {
            new.append(flow)
        } else {
            old.append(flow)
        }
    }

    /// Adds a flow at the front of the list that its state names.
    mutating func prepend(_ flow: Member) {
        assert(flow.isActive, "only an active flow is in a list")
        if flow.state == .new {
            new.prepend(flow)
        } else {
            old.prepend(flow)
        }
    }

    mutating func removeAll(where isRemoved: (Member) -> Bool) {
        new.removeAll(where: isRemoved)
        old.removeAll(where: isRemoved)
    }

    /// Removes the next flow, and charges its list for one job.
    mutating func popFirst() -> Member? {
        guard !isEmpty else { return nil }
        let oldFlowsHadTheirShare = credit.old <= 0 || old.isEmpty
        let isPassOver = credit.new == 0 && oldFlowsHadTheirShare
        if isPassOver { beginPass() }
        if credit.new > 0, let flow = new.popFirst() {
            credit.new -= 1
            return flow
        }
        // The new flows have had their share, or have left the list before using it.
        credit.new = 0
        chargeOld(1)
        precondition(!old.isEmpty, "a pass has skipped a new flow")
        return old.removeFirst()
    }

    /// Counts jobs that old flows have supplied. The debt is limited to the most jobs that one visit of a flow can
    /// take, so that it does not grow without bound while no flow is new.
    mutating func chargeOld(_ jobs: Int) { credit.old = max(credit.old - jobs, -Flow.quantumMax) }

    mutating func saveCredit() { savedCredit = credit }

    mutating func restoreCredit() { credit = savedCredit }

    /// Gives each list its share, less what the old flows have supplied in advance.
    private mutating func beginPass() {
        let debt = max(-credit.old, 0)
        credit.new = new.count
        credit.old = min(new.count, old.count) - debt
    }
}
