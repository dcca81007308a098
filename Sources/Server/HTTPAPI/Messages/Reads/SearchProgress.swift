import Synchronization
import TandemHTTPServer
import TandemMessageQueries
import TandemThreads

/// What the steps of one request with `contains` have found so far.
final class SearchProgress: Sendable {
    private struct State {
        /// Nil until a step has completed.
        var found: QueryResult?
        var isOver = false
    }

    /// The client's own selection, from which the links are made.
    let selection: MessageSelection
    private let deadline: MonotonicInstant
    private let state = Mutex(State())

    init(_ selection: MessageSelection, until deadline: MonotonicInstant) {
        self.selection = selection
        self.deadline = deadline
    }

    var found: QueryResult? { state.withLock { $0.found } }

    /// Prevents further steps, because the client has left or has its response.
    func end() { state.withLock { $0.isOver = true } }

    /// The page that the earlier steps and this one make together.
    func page(endingWith step: QueryResult) -> QueryResult {
        guard let found else { return step }
        var page = step
        page.messages = found.messages + step.messages
        page.encoded = found.encoded + step.encoded
        return page
    }

    /// Keeps the page and returns true if there is time and space for another step.
    func continues(after page: QueryResult) -> Bool {
        // The matches stay in memory between steps, without a reservation.
        guard page.more, page.approximateBytes <= MemoryBudget.exemptBytesMax, .now < deadline else { return false }
        return state.withLock { state in
            state.found = page
            return !state.isOver
        }
    }
}
