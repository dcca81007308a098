import DequeModule

/// The active flows of one priority, in two lists: the newly active ones, and the old ones.
///
/// In a *pass*, each new flow supplies one job. The old flows then supply as many, so that new ones can't starve them.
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
        if credit.new == 0, oldFlowsHadTheirShare { beginPass() }
        if credit.new > 0, let flow = new.popFirst() {
            credit.new -= 1
            return flow
        }
        credit.new = 0
        chargeOld(1)
        precondition(!old.isEmpty, "a pass has skipped a new flow")
        return old.removeFirst()
    }

    /// The debt is limited to the largest quantum, so that it does not grow while no flow is new.
    mutating func chargeOld(_ jobs: Int) { credit.old = max(credit.old - jobs, -Flow.quantumMax) }

    mutating func saveCredit() { savedCredit = credit }

    mutating func restoreCredit() { credit = savedCredit }

    private mutating func beginPass() {
        let debt = max(-credit.old, 0)
        credit.new = new.count
        credit.old = min(new.count, old.count) - debt
    }
}
