package import Raft

/// Where a peer is looked for. An address is only a hint: whoever answers there says who it is, so a wrong one costs a
/// request and does no harm. The address in the membership comes first; others are tried while the peer does not answer
/// there.
package struct PeerRoute: Hashable, Sendable {
    /// Why the last request failed.
    package struct Failure: Hashable, Sendable {
        package var url: String
        package var reason: String
    }

    /// The peer's address in the membership.
    package let listed: String
    /// The peer's address in this node's flags.
    private let flagged: String?
    /// The address that the peer last named as its own.
    private var named: String?
    /// The address in use instead of the listed one.
    private var detour: String?
    /// The address where the peer last answered.
    private var answeredAt: String?
    /// How often the listed address has failed since the peer last answered there.
    private var listedFailures = 0
    private var nextListedTry: Instant = .zero
    /// How long a listed address that failed is left alone while the peer answers elsewhere. The pause grows:
    /// candidates ask seldom, and would otherwise hardly ever reach all voters when these have moved at once.
    private var listedPause = Self.listedPauseMin
    package private(set) var failure: Failure?

    private static let listedPauseMin = Duration.seconds(1)
    private static let listedPauseMax = Duration.seconds(32)
    /// A single failure may be a lost request.
    private static let listedFailuresMin = 2

    package init(listed: String, flagged: String?) {
        self.listed = listed
        self.flagged = flagged
    }

    /// The address for the next request.
    package mutating func next(now: Instant) -> String {
        guard let detour else { return listed }
        guard now < nextListedTry else {
            nextListedTry = now + listedPause
            return listed
        }
        return detour
    }

    /// Every address where the peer may be.
    package var addresses: [String] { [listed] + others }

    /// The address where the peer was last found, as far as known.
    package var current: String { detour ?? listed }

    /// Notes an address that the peer named as its own, or that another member passed on.
    package mutating func observe(_ url: String) { named = url }

    /// The address that the peer named, if it is not the listed one. It is passed on to a primary that does not know
    /// it.
    package var namedElsewhere: String? { named == listed ? nil : named }

    package mutating func answered(at url: String) {
        failure = nil
        answeredAt = url
        detour = url == listed ? nil : url
        if url == listed { (listedFailures, listedPause) = (0, Self.listedPauseMin) }
    }

    /// - Returns: whether the peer was last found at this address.
    package mutating func failed(at url: String, _ reason: String, now: Instant) -> Bool {
        let wasThere = url == answeredAt ?? listed
        // The failure at the listed address explains more than one at another.
        if url == listed || failure == nil { failure = Failure(url: url, reason: reason) }
        if url == listed {
            listedFailures += 1
            nextListedTry = now + listedPause
            listedPause = min(listedPause * 2, Self.listedPauseMax)
            if detour == nil { detour = others.first }
        } else if url == detour {
            let next = others.firstIndex(of: url).map { $0 + 1 } ?? others.count
            detour = next < others.count ? others[next] : nil
        }
        return wasThere
    }

    /// The peer's present address, once it no longer answers at the listed one.
    package var newAddress: String? {
        guard let answeredAt, answeredAt != listed, detour == answeredAt, listedFailures >= Self.listedFailuresMin
        else { return nil }
        return answeredAt
    }

    private var others: [String] {
        var urls: [String] = []
        for url in [named, flagged].compactMap({ $0 }) where url != listed && !urls.contains(url) { urls.append(url) }
        return urls
    }
}
