import HTTPClient
import Security
import Synchronization

/// Trusts the CAs of a secret file, and follows its rotation.
final class SecretTrust: HTTPClientTLSSource {
    private struct State {
        var authorities = ""
        /// The last one is current. A request in flight may still open an earlier one.
        var files: [MemoryFile] = []
        var readAt = ContinuousClock.now
        var isFailing = false

        mutating func reload(_ secret: SecretFile) throws {
            defer { readAt = .now }
            let latest = try secret.read().authorities
            if latest != authorities { files.append(try MemoryFile(latest)) }
            (authorities, isFailing) = (latest, false)
        }
    }

    private static let reloadInterval = Duration.milliseconds(100)

    private let secret: SecretFile
    private let state = Mutex(State())

    init(_ secret: SecretFile) throws {
        self.secret = secret
        try state.withLock { try $0.reload(secret) }
    }

    var current: HTTPClientTLS? {
        state.withLock { state in
            do {
                if .now >= state.readAt + Self.reloadInterval { try state.reload(secret) }
            } catch {
                if !state.isFailing { StandardError.write("tandem: keeping the previous CAs: \(error)") }
                state.isFailing = true
            }
            return HTTPClientTLS(authoritiesFile: state.files.last?.path, serverName: TLSName.node)
        }
    }
}
