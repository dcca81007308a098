import TandemBroker
import TandemMessageQueries

/// The limits of one attempt to fill a page.
struct SearchEffort: Sendable {
    /// A prefix with more names is not looked up, because each name takes a search. The log is scanned instead.
    var namesMax = IndexPlan.namesMax
    var budget = ScanBudget()

    static let forText = SearchEffort(budget: .searchStep)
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

    /// The attempts of a list.
    static func attempts(for query: MessageQuery) -> [SearchEffort] {
        query.indexedFilter.recipientPrefix == nil ? usual : forPrefix
    }

    /// The effort for a lookup that replaces this many scans of a search for a text. Each scan takes longer than it
    /// does to look up `IndexPlan.namesMax` names.
    static func forText(replacingScans count: Int) -> SearchEffort {
        SearchEffort(namesMax: min(count * IndexPlan.namesMax, namesMaxOfLastAttempt), budget: .searchStep)
    }
}
