package import TandemRaft

/// Chooses the address for a peer. Replies identify their sender, so a wrong address only wastes a request. The address
/// in the membership is preferred, and others are tried while the peer does not respond there.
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
    /// The address that the peer last reported.
    private var named: String?
    /// The address in use instead of the listed one.
    private var detour: String?
    /// The address of the peer's last reply.
    private var answeredAt: String?
    /// The number of consecutive failures at the listed address.
    private var listedFailures = 0
    private var nextListedTry: Instant = .zero
    /// The backoff before retrying the listed address while another one is in use. It grows, so that the few requests
    /// of a candidate are not wasted on the old addresses of voters that have moved.
    private var listedPause = Self.listedPauseMin
    package private(set) var failure: Failure?

    private static let listedPauseMin = Duration.seconds(1)
    private static let listedPauseMax = Duration.seconds(32)
    /// The number of failures before another address is tried. A single failure may only be a lost request.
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

    /// All known addresses of the peer.
    package var addresses: [String] { [listed] + others }

    /// The address currently in use.
    package var current: String { detour ?? listed }

    /// Records an address that the peer reported, directly or through another member.
    package mutating func observe(_ url: String) { named = url }

    /// The address that the peer reported, if it differs from the listed one. It is forwarded to the primary.
    package var namedElsewhere: String? { named == listed ? nil : named }

    package mutating func answered(at url: String) {
        failure = nil
        answeredAt = url
        detour = url == listed ? nil : url
        if url == listed { (listedFailures, listedPause) = (0, Self.listedPauseMin) }
    }

    /// - Returns: whether `url` was the peer's last working address.
    package mutating func failed(at url: String, _ reason: String, now: Instant) -> Bool {
        let wasThere = url == (answeredAt ?? listed)
        // Prefer the listed address's error, which is more informative.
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

    /// The peer's new address, once it responds there and has repeatedly failed at the listed one.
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
