import Glibc
import Synchronization

/// Whether a node uses TLS and tokens.
package enum SecurityMode: String, Sendable {
    /// There is no secret.
    case off
    /// TLS and tokens work but are not required, so that a running cluster can be secured.
    case mixed
    case on
}

/// A node's current secret, certificates and identity providers. Safe to use from any thread.
package final class Credentials: Sendable {
    private struct State {
        var minted: NodeCertificates?
        var custom: TLSIdentity?
        var reloadErrors: [SecurityError] = []
        /// When a certificate was last rejected, keyed by the peer's URL.
        var rejections: [String: ContinuousClock.Instant] = [:]
        var observers: [@Sendable () -> Void] = []
    }

    /// What was last loaded. It has its own lock, so that requests never wait for a disk.
    private struct Loaded {
        var secretText: String?
        var certificate: CertifiedKey?
        /// Recent files, kept open so that their paths are not reused: libcurl may still open them, and pools
        /// connections by path.
        var peerFiles: [PeerTLSFiles] = []
    }

    package static let off = Credentials()

    package let mode: SecurityMode
    package let providers: [IdentityProvider]
    private let secretFile: SecretFile?
    private let certificateFiles: CertificateFiles?
    private let names: [String]
    private let state = Mutex(State())
    private let loaded = Mutex(Loaded())

    private init() {
        mode = .off
        providers = []
        secretFile = nil
        certificateFiles = nil
        names = []
    }

    /// - Parameter names: host names and IP addresses by which clients reach this node, besides its interfaces.
    package init(
        secretFile: SecretFile,
        certificateFiles: CertificateFiles? = nil,
        names: [String] = [],
        providers: [IdentityProvider] = [],
        allowsInsecure: Bool = false
    ) throws(SecurityError) {
        self.providers = providers
        mode = allowsInsecure ? .mixed : .on
        self.secretFile = secretFile
        self.certificateFiles = certificateFiles
        self.names = names
        reload()
        if let error = state.withLock({ $0.reloadErrors.first }) { throw error }
    }

    /// Nil if the mode is `off`.
    package var secret: Secret? { state.withLock { $0.minted?.secret } }

    /// Nil if the mode is `off`.
    package var peerFiles: PeerTLSFiles? { state.withLock { $0.minted?.peerFiles } }

    /// Calls `observer` on the reloading thread after each change of the secret.
    package func onChange(_ observer: @escaping @Sendable () -> Void) {
        if mode != .off { state.withLock { $0.observers.append(observer) } }
    }

    // MARK: Sessions

    /// Starts a session with the certificate for the requested host. Nil if allocation fails or there is no secret.
    package func session(on socket: Int32, for host: String) -> TLSSession? {
        guard case (let minted?, let custom) = state.withLock({ ($0.minted, $0.custom) }) else { return nil }
        if host == TLSName.peer { return TLSSession(socket: socket, identity: minted.peer, requiresPeer: true) }
        let matching = host != TLSName.node && custom?.matches(host) == true ? custom : nil
        return TLSSession(socket: socket, identity: matching ?? minted.server, requiresPeer: false)
    }

    /// False if the session's peer has a certificate from a generation of the secret that has been dropped.
    package func stillTrusts(_ session: TLSSession) -> Bool {
        !session.requiresPeer || state.withLock { $0.minted?.peer }.map(session.isTrusted) == true
    }

    // MARK: Reloading

    /// Applies changed files. If one is invalid, its previous contents stay in use and ``reloadErrors`` reports it.
    package func reload(now: Int64 = Int64(time(nil))) {
        let before = secret
        loaded.withLock { loaded in
            var errors: [SecurityError] = []
            do throws(SecurityError) { try reloadSecret(&loaded, now) } catch { errors.append(error) }
            do throws(SecurityError) { try reloadCertificate(&loaded, now) } catch { errors.append(error) }
            var minted = state.withLock { $0.minted }
            do throws(SecurityError) { try minted?.renewIfDue(now: now) } catch { errors.append(error) }
            state.withLock { ($0.minted, $0.reloadErrors) = (minted, errors) }
        }
        guard secret != before else { return }
        for observer in state.withLock({ $0.observers }) { observer() }
    }

    private func reloadSecret(_ loaded: inout Loaded, _ now: Int64) throws(SecurityError) {
        guard let secretFile else { return }
        let text = try secretFile.readText()
        guard text != loaded.secretText else { return }
        let minted = try NodeCertificates(secret: secretFile.parse(text), names: names, now: now)
        loaded.secretText = text
        loaded.peerFiles = loaded.peerFiles.suffix(7) + [minted.peerFiles]
        state.withLock { $0.minted = minted }
    }

    private func reloadCertificate(_ loaded: inout Loaded, _ now: Int64) throws(SecurityError) {
        guard let certificateFiles else { return }
        let contents = try certificateFiles.read()
        guard contents != loaded.certificate else { return }
        let identity = try certificateFiles.load(contents, now: now)
        // Keep the old certificate until the new one becomes valid; each reload checks again. At startup, accept the
        // new certificate anyway, so that a clock that is slightly behind does not keep the node down.
        if loaded.certificate != nil, let warning = certificateFiles.activationWarning(for: identity, now: now) {
            throw SecurityError(warning)
        }
        loaded.certificate = contents
        state.withLock { $0.custom = identity }
    }

    // MARK: Problems

    package var reloadErrors: [SecurityError] { state.withLock { $0.reloadErrors } }

    /// Set if the operator's certificate is not valid yet, or expires within 14 days.
    package var expiryWarning: String? {
        guard let certificateFiles, let identity = state.withLock({ $0.custom }) else { return nil }
        let now = Int64(time(nil))
        return certificateFiles.activationWarning(for: identity, now: now)
            ?? certificateFiles.expiryWarning(for: identity, now: now)
    }

    /// Corrects the scheme of node URLs in a message. Memberships store `http://` even if the cluster requires TLS.
    package func showingScheme(in text: String) -> String {
        mode == .on && text.contains("http://") ? text.replacing("http://", with: "https://") : text
    }

    /// Records whether this node and the peer at `url` accepted each other's certificates.
    package func recordHandshake(with url: Substring, accepted: Bool) {
        state.withLock { state in
            if !accepted || !state.rejections.isEmpty { state.rejections[String(url)] = accepted ? nil : .now }
        }
    }

    /// The URLs of peers with which a handshake recently failed because of a certificate.
    package var peersWithDifferentSecret: [String] {
        state.withLock { state in
            state.rejections = state.rejections.filter { .now - $0.value < .seconds(15) }
            return state.rejections.keys.sorted()
        }
    }
}
