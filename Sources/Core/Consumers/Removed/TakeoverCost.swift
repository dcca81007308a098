/// The work of some takeovers. A transaction runs in one turn, which must end before an election timeout.
///
/// The limits refuse only what could stall a turn: up to 150 ms for 100 takeovers, or for 800 exceptions.
struct TakeoverCost {
    /// The number of takeovers. A large merge counts as several.
    var takeovers: Int = 0
    /// The number of exceptions that they rewrite.
    var exceptions: Int = 0

    private static let takeoversMax: Int = 100

    /// The steps use some of the turn too, so a long transaction may rewrite fewer exceptions.
    private static func exceptionsMax(steps: Int) -> Int { max(800, 50_000 - 700 * steps) }

    func exceedsLimit(steps: Int) -> Bool {
        takeovers > Self.takeoversMax || exceptions > Self.exceptionsMax(steps: steps)
    }

    mutating func add(_ other: TakeoverCost) {
        takeovers += other.takeovers
        exceptions += other.exceptions
    }
}
