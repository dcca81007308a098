import Synchronization
import TandemAPI
import TandemHTTPServer
import TandemSecurity

/// The accounts of the subjects whose tokens are limited.
final class SubjectLedger: Sendable {
    private struct State {
        var subjects: [String: SubjectAccount] = [:]
        var issuers: [String: IssuerAccount] = [:]
        var pruneAbove: Int
    }

    private static let unverifiedShareCount: UInt = 256

    private let memoryLimit: Int
    private let subjectsKept: Int
    private let state: Mutex<State>
    private let unverifiedShares: [MemoryShare]

    /// - Parameter subjectsKept: how many idle accounts survive pruning. An application can invent any number.
    init(memoryLimit: Int, subjectsKept: Int = 20_000) {
        self.memoryLimit = memoryLimit
        self.subjectsKept = subjectsKept
        state = Mutex(State(pruneAbove: 2 * subjectsKept))
        let group = MemoryShare(limit: memoryLimit / 4)
        let limit = memoryLimit / 16
        unverifiedShares = (0..<Self.unverifiedShareCount).map { _ in MemoryShare(limit: limit, group: group) }
    }

    /// Nil for an operator's token, which is unlimited.
    func account(for token: VerifiedToken) -> SubjectAccount? {
        let claims = token.claims
        let isUser = claims.isFromApplication && !claims.scopes.contains(.admin)
        guard isUser || claims.rate != nil || claims.prefix != nil || !claims.quotas.isEmpty else { return nil }
        return state.withLock { state in
            if let account = state.subjects[token.owner] { return account }
            if state.subjects.count >= state.pruneAbove { prune(&state) }
            let issuer = state.issuers[claims.issuer] ?? newIssuer()
            state.issuers[claims.issuer] = issuer
            let account = SubjectAccount(claims, issuer: issuer, memoryLimit: memoryLimit / 8)
            state.subjects[token.owner] = account
            return account
        }
    }

    /// Each use has half of the memory budget, so an issuer always leaves a quarter of that to others.
    private func newIssuer() -> IssuerAccount { IssuerAccount(memory: MemoryShare(limit: memoryLimit / 8 * 3)) }

    /// Forgets the accounts that have stored the least. One that a token refers to stays, or its subject would get two.
    private func prune(_ state: inout State) {
        let ranked: [(owner: String, used: Double)] = state.subjects.map { ($0.key, $0.value.allowanceUsed) }
        for (owner, _) in ranked.sorted(by: { $0.used > $1.used }).dropFirst(subjectsKept) {
            guard var account = state.subjects.removeValue(forKey: owner) else { continue }
            if !isKnownUniquelyReferenced(&account) { state.subjects[owner] = account }
        }
        state.pruneAbove = state.subjects.count + subjectsKept
    }

    /// The share of a request that names a key, but whose signature is verified only after its body has arrived.
    /// It depends on the address too, so that knowing a key's id is not enough to block the key's owner.
    func unverifiedShare(owner: String?, address: String?) -> MemoryShare {
        let hash = UInt(bitPattern: [owner, address].hashValue)
        return unverifiedShares[Int(hash % Self.unverifiedShareCount)]
    }

    func largest(by resource: SubjectUsage.Resource, limit: Int, now: Duration) -> [SubjectUsage] {
        let accounts: [SubjectAccount] = state.withLock { Array($0.subjects.values) }
        let users = accounts.map { $0.usage(now: now) }.filter { $0[resource] > 0 }
        return Array(users.sorted { $0[resource] > $1[resource] }.prefix(limit))
    }
}
