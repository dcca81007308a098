import TandemBroker
import TandemMessageQueries

/// The limits of one attempt to fill a page.
struct SearchEffort: Sendable {
    /// A prefix with more names is not looked up, because each name takes a search. The log is scanned instead.
    var namesMax = IndexPlan.namesMax
    var budget = ScanBudget()

    /// A search for a text looks up as many names of a sparse prefix as a list does.
    static let forTextInSparsePrefix = [SearchEffort(namesMax: namesMaxOfLastAttempt, budget: .searchStep)]
    private static let namesMaxOfLastAttempt = 64 * IndexPlan.namesMax

    /// A scan is quick if the messages of a prefix are frequent, and the index if its names are few. Neither is known
    /// beforehand, so each attempt scans about as long as the next would take to look up its names. The cost of a page
    /// then follows the cheaper of the two. Together, the attempts scan one whole budget.
    private static let forPrefix = [
        SearchEffort(budget: ScanBudget(entries: 2_000)),
        SearchEffort(namesMax: 4 * IndexPlan.namesMax, budget: ScanBudget(entries: 8_000)),
        SearchEffort(namesMax: 16 * IndexPlan.namesMax, budget: ScanBudget(entries: 30_000)),
        SearchEffort(namesMax: namesMaxOfLastAttempt, budget: ScanBudget(entries: 60_000)),
    ]
    private static let usual = [SearchEffort()]
    private static let forText = [SearchEffort(budget: .searchStep)]

    static func attempts(for query: MessageQuery) -> [SearchEffort] {
        guard query.contains == nil else { return forText }
        return query.filter.recipientPrefix == nil ? usual : forPrefix
    }
}
