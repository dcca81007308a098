import DequeModule

/// The order in which the lanes of one priority are served.
///
/// A round of long turns takes long, so *new* lanes don't wait for its end. In a *pass*, each new lane supplies one
/// message. The old lanes then supply as many, but no more than there are old lanes, before the next pass begins.
struct LaneTurns {
    private var old: Deque<Lane> = []
    private var new: Deque<Lane> = []
    /// How many messages each kind of lane may still supply before the next pass.
    private var credit = (new: 0, old: 0)
    /// The value of `credit` before the current `LeasePlan`.
    private var committedCredit = (new: 0, old: 0)

    var isEmpty: Bool { old.isEmpty && new.isEmpty }

    mutating func append(_ lane: Lane) { lane.isNew ? new.append(lane) : old.append(lane) }

    mutating func prepend(_ lane: Lane) { lane.isNew ? new.prepend(lane) : old.prepend(lane) }

    /// Starts the next turn, and charges it for one message.
    mutating func popFirst() -> Lane? {
        let beginsPass = credit.new == 0 && (credit.old <= 0 || old.isEmpty)
        if beginsPass { credit = (new.count, min(credit.old, 0) + min(new.count, old.count)) }
        if credit.new > 0, let lane = new.popFirst() {
            credit.new -= 1
            return lane
        }
        credit.new = 0
        chargeOld(1)
        return old.popFirst()
    }

    /// The debt is limited to one turn, so that it does not grow while no lane is new.
    mutating func chargeOld(_ count: Int) { credit.old = max(credit.old - count, -TurnLength.limit) }

    mutating func commitCharges() { committedCredit = credit }

    mutating func cancelCharges() { credit = committedCredit }

    mutating func removeAll(where isRemoved: (Lane) -> Bool) {
        old.removeAll(where: isRemoved)
        new.removeAll(where: isRemoved)
    }

    /// The next lanes, roughly in the order of their turns.
    func upcoming(_ limit: Int) -> some Collection<Lane> {
        (0..<min(limit, old.count + new.count)).lazy.map { (place: Int) -> Lane in
            place < new.count ? new[place] : old[place - new.count]
        }
    }
}
