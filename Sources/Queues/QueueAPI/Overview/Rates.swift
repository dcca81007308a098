import TandemBroker
import TandemCoding
import TandemSharedAPI

/// How many messages were leased, were acknowledged and failed: in total, and in each step of the last minutes.
struct Rates: Sendable {
    struct Counts: Sendable {
        var leased = 0
        var acknowledged = 0
        var failed = 0
        /// The messages in nacks.
        var rejected = 0

        var isEmpty: Bool { leased + acknowledged + failed + rejected == 0 }

        mutating func add(_ other: Counts) {
            leased += other.leased
            acknowledged += other.acknowledged
            failed += other.failed
            rejected += other.rejected
        }
    }

    private static let stepSeconds: UInt64 = 5
    private static let stepsMax: UInt64 = 60

    private(set) var total = Counts()
    /// The steps that had any activity. They are not in order, because timeouts are recorded late.
    private var steps: [(number: UInt64, counts: Counts)]

    init(sumOf parts: [Rates] = []) {
        var sums: [UInt64: Counts] = [:]
        for step in parts.flatMap(\.steps) { sums[step.number, default: Counts()].add(step.counts) }
        steps = sums.map { ($0.key, $0.value) }
    }

    static func step(at time: Timestamp) -> UInt64 { time.millisecondsSinceEpoch / (1000 * stepSeconds) }

    func isIdle(at now: Timestamp) -> Bool { steps.allSatisfy { $0.number + Self.stepsMax < Self.step(at: now) } }

    mutating func add(_ counts: Counts, at time: Timestamp) {
        guard !counts.isEmpty else { return }
        total.add(counts)
        let number = Self.step(at: time)
        if let index = steps.lastIndex(where: { $0.number == number }) { return steps[index].counts.add(counts) }
        steps.removeAll { $0.number + Self.stepsMax < number }
        steps.append((number, counts))
    }

    /// The sum of the current step and those of the given time before it.
    func sum(ofLast seconds: UInt64, at now: Timestamp) -> Counts {
        let current = Self.step(at: now)
        // Later steps exist only if the clock was set back.
        let recent = steps.filter { $0.number <= current && $0.number + seconds / Self.stepSeconds >= current }
        return recent.reduce(into: Counts()) { $0.add($1.counts) }
    }

    /// Writes the complete steps, oldest first.
    func write(to json: inout [UInt8], at now: Timestamp) {
        let current = Self.step(at: now)
        let byAge = Dictionary(uniqueKeysWithValues: steps.map { (Int(current) - Int($0.number), $0.counts) })
        let series = (1...Int(Self.stepsMax)).reversed().map { byAge[$0] ?? Counts() }
        func add(_ name: String, _ count: (Counts) -> Int, to json: inout [UInt8]) {
            json.append(jsonKey: name)
            json.appendArray(series.map(count)) { $0.append(decimal: UInt64($1)) }
        }
        json.addObject("rates") { json in
            json.add("end", Timestamp(millisecondsSinceEpoch: current * Self.stepSeconds * 1000).description)
            json.add("stepSeconds", Self.stepSeconds)
            add("leased", \.leased, to: &json)
            add("acknowledged", \.acknowledged, to: &json)
            add("failed", \.failed, to: &json)
        }
    }
}
