import DequeModule

/// The order in which the lanes of one priority are served.
///
/// A round of long turns takes long, so *new* lanes don't wait for its end. They alternate with the old lanes, and get
/// as many messages as those. If there are more new lanes than old ones, their share is larger in proportion.
struct LaneTurns {
    /// The most messages that a lane supplies in one turn.
    static let lengthMax = 25

    private(set) var old: Deque<Lane> = []
    private(set) var new: Deque<Lane> = []
    /// How many messages the new lanes may supply before an old one has its turn.
    private var credit = 0
    /// The value of `credit` before the current `LeasePlan`.
    private var committedCredit = 0

    var isEmpty: Bool { old.isEmpty && new.isEmpty }

    mutating func append(_ lane: Lane) { lane.isNew ? new.append(lane) : old.append(lane) }

    mutating func prepend(_ lane: Lane) { lane.isNew ? new.prepend(lane) : old.prepend(lane) }

    /// Starts the next turn, and charges it for one message.
    mutating func popFirst() -> Lane? {
        let takesNew = !new.isEmpty && (credit > 0 || old.isEmpty)
        guard let lane = takesNew ? new.popFirst() : old.popFirst() else { return nil }
        charge(1, to: lane)
        return lane
    }

    /// The credit is limited to one turn, so that neither kind of lane can save up while it is absent.
    mutating func charge(_ count: Int, to lane: Lane) {
        if lane.isNew {
            credit = max(credit - count, 1 - Self.lengthMax)
        } else {
            let weight = max(new.count / (old.count + 1), 1)
            credit = min(credit + count * weight, Self.lengthMax * weight)
        }
    }

    mutating func commitCharges() { committedCredit = credit }

    mutating func cancelCharges() { credit = committedCredit }

    mutating func removeAll(where isRemoved: (Lane) -> Bool) {
        old.removeAll(where: isRemoved)
        new.removeAll(where: isRemoved)
    }

    /// The next lanes, roughly in the order of their turns.
    func upcoming(_ limit: Int) -> some Collection<Lane> {
        let pairs = min(old.count, new.count)
        return (0..<min(limit, old.count + new.count)).lazy.map { place -> Lane in
            guard place < 2 * pairs else { return old.count > pairs ? old[place - pairs] : new[place - pairs] }
            return place.isMultiple(of: 2) ? new[place / 2] : old[place / 2]
        }
    }
}

extension ConsumerSettings {
    /// How many messages a lane supplies in one turn of a lease of this size. They share a search, a read and a cursor.
    func turnLength(inLeaseOf count: Int) -> Int {
        guard !collapse else { return 1 }
        let quarter = min(count, maxLeased, rate?.count ?? .max) / 4
        return max(min(quarter, LaneTurns.lengthMax, groupLimit ?? .max, ratePerGroup?.count ?? .max), 1)
    }
}
