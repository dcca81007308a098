/// What happened in one run, or in many.
package struct Statistics: Hashable, Sendable {
    package var runs = 0
    package var simulatedNanoseconds: UInt64 = 0
    /// The number of faults of each kind, in the order of `FaultKind.allCases`.
    private var faults = [Int](repeating: 0, count: FaultKind.allCases.count)
    package var messagesLost = 0
    package var messagesDuplicated = 0
    /// Messages that were replayed much later.
    package var messagesEchoed = 0
    package var elections = 0
    /// Elections without a reason: see `World.isNeedless`.
    package var needlessElections = 0
    /// How often log corruption was detected, and how often it was fully repaired.
    package var damaged = 0
    package var repaired = 0
    package var membershipChanges = 0
    package var transfers = 0
    package var promotions = 0
    /// Promotions in which an operator accepted a loss.
    package var promotionsWithLoss = 0
    /// How often a split brain occurred and was detected.
    package var promotedApart = 0
    package var acknowledged = 0
    package var refused = 0
    package var unknown = 0
    /// Conditional sends that were acknowledged, or refused because the last message differs.
    package var conditionsMet: Int = 0
    package var conditionsFailed: Int = 0
    /// How often a replica made a conditional send read again.
    package var conditionsOutdated: Int = 0
    package var reads = 0
    package var leased = 0
    /// Leases that were proposed in the same append as their message.
    package var leasedEarly = 0
    package var carries = 0
    package var steps = 0

    package init() {}

    package mutating func count(_ kind: FaultKind) {
        guard let place = FaultKind.allCases.firstIndex(of: kind) else { return }
        faults[place] += 1
    }

    /// How many faults of each kind there were.
    package var faultsByKind: [(kind: FaultKind, count: Int)] {
        zip(FaultKind.allCases, faults).map { ($0, $1) }
    }

    package mutating func add(_ other: Statistics) {
        simulatedNanoseconds += other.simulatedNanoseconds
        for place in faults.indices { faults[place] += other.faults[place] }
        let counters: [WritableKeyPath<Statistics, Int>] = [
            \.runs, \.messagesLost, \.messagesDuplicated, \.messagesEchoed, \.elections, \.needlessElections,
            \.damaged, \.repaired, \.membershipChanges, \.transfers, \.promotions, \.promotionsWithLoss,
            \.promotedApart, \.acknowledged, \.refused, \.unknown, \.reads, \.leased, \.leasedEarly, \.carries, \.steps,
            \.conditionsMet, \.conditionsFailed, \.conditionsOutdated,
        ]
        for counter in counters { self[keyPath: counter] += other[keyPath: counter] }
    }
}
