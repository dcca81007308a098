import Synchronization
import TandemThreads

/// The IP address of a URL's host, for requests that can't wait for a name server.
///
/// Resolving a name and trying its addresses may take seconds. A background thread does that, and repeats it after
/// `doubt()`. Meanwhile requests use the last address that worked.
package final class HostAddress: Sendable {
    package enum Known: Hashable, Sendable {
        /// The URL already contains an IP address.
        case inURL
        /// The resolved address, to be used as ``HTTPClientRequest/address``.
        case found(String)
        /// The name has not been resolved yet, or none of its addresses is reachable.
        case notFound

        package var address: String? { if case .found(let address) = self { address } else { nil } }
    }

    private struct State {
        var known: Known
        var isSearching = false
        /// When the last search began.
        var searched: ContinuousClock.Instant?
    }

    /// The timeout for connecting to one of the addresses.
    private static let connectTimeout = Duration.seconds(1)
    /// The minimum interval between lookups of an unreachable host.
    private static let searchInterval = Duration.milliseconds(500)

    private let url: String
    private let state: Mutex<State>

    package init(url: String) {
        self.url = url
        state = Mutex(State(known: CurlHostSearch.hasName(url) ? .notFound : .inURL))
    }

    /// The current result. Starts a lookup if no address is known.
    package var known: Known {
        let known = state.withLock { $0.known }
        if known == .notFound { doubt() }
        return known
    }

    /// Repeats the lookup. Called if a connection failed or a different node responded, because the host's address may
    /// have changed.
    package func doubt() {
        let mustBegin = state.withLock { state in
            let now = ContinuousClock.now
            let isTooSoon = state.searched.map { now - $0 < Self.searchInterval } ?? false
            guard state.known != .inURL, !state.isSearching, !isTooSoon else { return false }
            state.isSearching = true
            state.searched = now
            return true
        }
        guard mustBegin else { return }
        let hasStarted = WorkerThread(name: "name-search").tryStart { [self] in
            let found = CurlHostSearch.find(url, connectTimeout: Self.connectTimeout)
            state.withLock { state in
                state.isSearching = false
                if let found { state.known = .found(found) }
            }
        }
        // The next request that fails repeats the lookup.
        if !hasStarted { state.withLock { $0.isSearching = false } }
    }
}
