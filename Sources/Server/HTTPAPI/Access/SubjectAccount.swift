import HTTPServer
import Security
import Synchronization
import TandemAPI

/// What all subjects of an issuer use together on this node.
final class IssuerAccount: Sendable {
    let memory: MemoryShare
    /// 0 for no limit.
    let storedLimit: Int
    let stored = Mutex(DailyAllowance())

    init(memory: MemoryShare, storedLimit: Int) {
        self.memory = memory
        self.storedLimit = storedLimit
    }
}

/// What one subject uses on this node. Its cached tokens refer to it.
final class SubjectAccount: Sendable {
    struct Counts {
        var requests = 0
        var rejections = 0
        var storedBytes = 0
        var responseBytes = 0
    }

    private struct State {
        var stored = DailyAllowance()
        /// The hour since the node started that `current` covers.
        var hour: Int64 = 0
        var current = Counts()
        var previous = Counts()

        mutating func advance(to now: Duration) {
            let new: Int64 = now.components.seconds / 3600
            guard new > hour else { return }
            previous = new == hour + 1 ? current : Counts()
            current = Counts()
            hour = new
        }
    }

    let memory: MemoryShare
    private let names: (issuer: String, subject: String)
    private let issuer: IssuerAccount
    private let state = Mutex(State())

    init(_ claims: TokenClaims, issuer: IssuerAccount, memoryLimit: Int) {
        names = (claims.issuer, claims.subject)
        self.issuer = issuer
        memory = MemoryShare(limit: memoryLimit, group: issuer.memory)
    }

    var allowanceUsed: Double { state.withLock { $0.stored.usedBytes } }

    func count(now: Duration, _ change: (inout Counts) -> Void) {
        state.withLock { state in
            state.advance(to: now)
            change(&state.current)
        }
    }

    /// Takes the bytes from the allowances of both the subject and its issuer, or from neither.
    func store(_ bytes: Int, limit: Int, now: Duration) throws(Problem) {
        let seconds: Int64 = now.components.seconds
        let waits: (subject: Int, issuer: Int) = state.withLock { state in
            let own: Int = state.stored.wait(for: bytes, limit: limit, now: seconds)
            guard own == 0 else { return (own, 0) }
            let shared: Int = issuer.stored.withLock { stored in
                let wait: Int = stored.wait(for: bytes, limit: issuer.storedLimit, now: seconds)
                if wait == 0 { stored.take(bytes) }
                return wait
            }
            guard shared == 0 else { return (0, shared) }
            if limit > 0 { state.stored.take(bytes) }
            state.advance(to: now)
            state.current.storedBytes += bytes
            return (0, 0)
        }
        if waits.subject > 0 {
            let detail = "The token's subject has used its allowance of \(limit) stored bytes a day on this node."
            throw .rateLimited(detail, policy: "stored", limit: limit, retryAfter: waits.subject)
        }
        guard waits.issuer > 0 else { return }
        let total: Int = issuer.storedLimit
        let detail = "The token's issuer has used its allowance of \(total) stored bytes a day on this node."
        throw .rateLimited(detail, policy: "issuer-stored", limit: total, retryAfter: waits.issuer)
    }

    func usage(now: Duration) -> SubjectUsage {
        let periods: [Counts] = state.withLock { state in
            state.advance(to: now)
            return [state.previous, state.current]
        }
        var usage = SubjectUsage(issuer: names.issuer, subject: names.subject)
        for counts in periods {
            usage.requests += counts.requests
            usage.rejections += counts.rejections
            usage.storedBytes += counts.storedBytes
            usage.responseBytes += counts.responseBytes
        }
        usage.memoryBytes = memory.usedBytes
        return usage
    }
}
