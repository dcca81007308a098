import TandemRaft

/// Inbound RPCs that have no reply yet.
///
/// A peer retries after a timeout, possibly while a slow disk still delays the first reply, so only the newest few RPCs
/// of each peer are kept.
struct PendingRPCs {
    struct Waiting {
        let token: ReplyToken
        let request: InboundRPC
        /// Whether the sender has recorded this node's latest boot.
        let knowsBoot: Bool
    }

    /// Oldest first. There are so few that a search is cheaper than hashing.
    private var waiting: [Waiting] = []
    private var lastToken: UInt64 = 0

    private let appendsInFlightMax: Int

    /// How many requests a peer's lane may have here beyond its usual limit: votes, and requests that timed out.
    private static let surplusMax = 3

    init(appendsInFlightMax: Int) { self.appendsInFlightMax = appendsInFlightMax }

    /// - Parameter knowsBoot: whether the sender has recorded this node's latest boot.
    mutating func wait(for request: InboundRPC, knowsBoot: Bool) -> ReplyToken {
        lastToken += 1
        let token = ReplyToken(lastToken)
        waiting.append(Waiting(token: token, request: request.withoutPayload, knowsBoot: knowsBoot))
        let line = waiting.indices.filter {
            waiting[$0].request.from.id == request.from.id && waiting[$0].request.request.lane == request.request.lane
        }
        let inFlightMax = request.request.lane == .append ? appendsInFlightMax : 1
        if line.count > inFlightMax + Self.surplusMax {
            waiting.remove(at: line[0]).request.respond(.unavailable("superseded by newer requests from the same peer"))
        }
        return token
    }

    mutating func take(_ token: ReplyToken) -> Waiting? {
        waiting.firstIndex { $0.token == token }.map { waiting.remove(at: $0) }
    }

    /// Whether the request still awaits a reply.
    func isWaiting(_ token: ReplyToken) -> Bool { waiting.contains { $0.token == token } }

    mutating func takeAll() -> [Waiting] {
        defer { waiting = [] }
        return waiting
    }
}
