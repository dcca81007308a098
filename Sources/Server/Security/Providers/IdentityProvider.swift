import Glibc
import Synchronization
import TandemBroker

/// A provider's key, shared with the tokens that it has signed, so that withdrawing it reaches them without a lookup.
final class ProviderKey: Sendable {
    let key: PublicKey
    fileprivate let withdrawn = Atomic(false)

    fileprivate init(_ key: PublicKey) { self.key = key }

    var isWithdrawn: Bool { withdrawn.load(ordering: .relaxed) }
}

/// The current keys of an identity provider. Verifying a token does no I/O: another thread supplies the keys.
package final class IdentityProvider: Sendable {
    private struct State {
        var keys: [ProviderKey] = []
        var failure: SecurityError?
        /// Called at most once. See `onUnknownKey`.
        var onUnknownKey: (@Sendable () -> Void)?
    }

    package let settings: ProviderSettings
    private let state = Mutex(State())

    /// Reads a key file immediately, so that a node does not start with an invalid one.
    package init(_ settings: ProviderSettings) throws(SecurityError) {
        self.settings = settings
        guard case .file(let path) = settings.source else { return }
        do throws(SecurityError) {
            try install(keySet: Self.readKeySet(at: path))
            try requireKeys()
        } catch {
            throw SecurityError("cannot use --issuer-keys \(settings.name)=\(path): \(error)")
        }
    }

    package static func readKeySet(at path: String) throws(SecurityError) -> [UInt8] {
        Array(try KeyFile.read(path, as: "key set", remedy: "it must be a JSON Web Key Set").utf8)
    }

    /// Replaces the keys. A malformed set changes nothing, but a valid one without usable keys withdraws them all.
    package func install(keySet json: [UInt8]) throws(SecurityError) {
        let published = try PublicKey.parse(set: json)
        state.withLock { state in
            let old = state.keys
            state.keys = []
            for key in published where !state.keys.contains(where: { $0.key == key }) {
                state.keys.append(old.first { $0.key == key } ?? ProviderKey(key))
            }
            for held in old where !published.contains(held.key) { held.withdrawn.store(true, ordering: .relaxed) }
        }
    }

    package func requireKeys() throws(SecurityError) {
        guard state.withLock({ $0.keys.isEmpty }) else { return }
        throw SecurityError("the key set has no public key for RS256 (2048 bits or more), ES256 or Ed25519")
    }

    /// Calls `body` for the next token whose key is unknown, and for no later one.
    package func onUnknownKey(_ body: @escaping @Sendable () -> Void) { state.withLock { $0.onUnknownKey = body } }

    func key(thatSigned content: [UInt8], as signature: [UInt8], header: TokenObject) throws(TokenError) -> ProviderKey
    {
        let id = header.values["kid"]?.asString
        let keys = state.withLock { $0.keys }
        let named = keys.filter { id == nil || $0.key.id == nil || $0.key.id == id }
        let suitable = named.filter { $0.key.algorithm.isNamed(header.values["alg"]?.asString) }
        // Try only one key, to bound the cost of a forged token.
        let chosen = suitable.first { $0.key.id == id } ?? suitable.first
        if let chosen, chosen.key.verifies(content, signature: signature) { return chosen }
        // A provider may also have replaced a key without changing its id.
        state.withLock { $0.onUnknownKey.take() }?()
        if keys.isEmpty { throw .invalid("this node has no keys of the provider \(settings.name); see /status") }
        if named.isEmpty { throw .invalid("its key (kid) is unknown; if the key is new, retry in a few seconds") }
        if suitable.isEmpty { throw .invalid("the algorithm (alg) must be that of its key: RS256, ES256 or EdDSA") }
        throw .invalid("the signature does not match the key of the provider \(settings.name)")
    }

    // MARK: Problems

    /// Records the result of the latest attempt to refresh the keys.
    package func record(failure: SecurityError?) { state.withLock { $0.failure = failure } }

    var problem: String? {
        let (failure, hasKeys) = state.withLock { ($0.failure, !$0.keys.isEmpty) }
        guard let failure else { return nil }
        let effect = hasKeys ? "The last good keys stay in use." : "Its tokens are rejected."
        return "The keys of the identity provider \(settings.name) can't be refreshed: \(failure). \(effect)"
    }

    // MARK: Keys across restarts

    /// The first line of a saved key set. Keys that were saved under other settings are not trusted.
    private var savedHeader: [UInt8] {
        Array((Crypto.hex(Crypto.sha256(Array("\(settings.issuer.text)\n\(settings.source)".utf8))) + "\n").utf8)
    }

    package func save(keySet json: [UInt8], to path: String) throws(SecurityError) {
        do throws(SecurityError) {
            let text = String(decoding: savedHeader + json, as: UTF8.self)
            try KeyFile.write(text, to: path, mode: 0o600, replacing: true)
        } catch {
            // An outdated file would bring withdrawn keys back after a restart.
            unlink(path)
            throw error
        }
    }

    /// Installs the keys that `save` has written, if there are any.
    package func restore(from path: String) throws(SecurityError) {
        guard try KeyFile.status(of: path) != nil else { return }
        let saved = try Self.readKeySet(at: path)
        let header = savedHeader
        if saved.starts(with: header) { try install(keySet: Array(saved.dropFirst(header.count))) }
    }
}
