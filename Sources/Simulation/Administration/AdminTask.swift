import Raft

/// A request of an operator or a joining node, retried until it succeeds or fails permanently.
final class AdminTask {
    let number: Int
    let goal: MemberGoal
    /// The joining machine, which asks by itself while it runs; nil for an operator.
    let joiner: Int?
    var random: SplitMix64
    /// The machine that probably runs the primary.
    var target: Int
    var attempts = 0
    /// Whether the joining machine asks again as a new one: it takes part already, but the cluster does not know it.
    var isNewAgain = false
    var isOver = false

    static let attemptsMax = 100

    init(number: Int, goal: MemberGoal, joiner: Int?, target: Int, random: SplitMix64) {
        self.number = number
        self.goal = goal
        self.joiner = joiner
        self.target = target
        self.random = random
    }
}

/// One request for a change, to one machine.
final class AdministrationCall {
    let adminTask: Int
    let machine: Int
    let goal: MemberGoal
    /// Whether the request may add a member.
    let isNew: Bool
    /// Whether nothing is left to do after this change.
    var isLast = false
    /// The entry that the leader appended for the request.
    var entry: EntryID?
    /// Whether the request was answered, or nobody waits for it any more.
    var isOver = false

    init(adminTask: Int, machine: Int, goal: MemberGoal, isNew: Bool) {
        self.adminTask = adminTask
        self.machine = machine
        self.goal = goal
        self.isNew = isNew
    }
}

enum AdministrationOutcome {
    /// The change is committed; `isLast`: nothing else is left to do.
    case changed(isLast: Bool)
    /// The cluster already is as wished.
    case done
    /// The request was refused; `isFinal`: trying again is useless unless an operator does something.
    case refused(isFinal: Bool)
    case notAccepted(primary: Int?)
}
