import Synchronization
import TandemCommandSupport
import TandemHTTPTransport
import TandemSecurity

/// Trusts the CAs of a secret file or a CA file, and follows their rotation.
final class ReloadingTrust: HTTPClientTLSSource {
    private struct State {
        var authorities = ""
        /// The CA files, newest last. Older ones are kept because a request in flight may still open them.
        var files: [MemoryFile] = []
        var readAt = ContinuousClock.now
        var isFailing = false

        mutating func reload(_ read: () throws -> String) throws {
            defer { readAt = .now }
            let latest = try read()
            if latest != authorities { files.append(try MemoryFile(latest)) }
            authorities = latest
            isFailing = false
        }
    }

    private static let reloadInterval = Duration.milliseconds(100)

    private let serverName: String?
    private let read: @Sendable () throws -> String
    private let state = Mutex(State())

    /// - Parameters:
    ///   - serverName: the name to verify instead of the URL's host.
    ///   - read: returns the CA certificates as PEM.
    init(serverName: String?, read: @escaping @Sendable () throws -> String) throws {
        self.serverName = serverName
        self.read = read
        try state.withLock { try $0.reload(read) }
    }

    var current: HTTPClientTLS? {
        state.withLock { state in
            do {
                if .now >= state.readAt + Self.reloadInterval { try state.reload(read) }
            } catch {
                if !state.isFailing { StandardError.write("tandem: keeping the previous CAs: \(error)") }
                state.isFailing = true
            }
            return HTTPClientTLS(authoritiesFile: state.files.last?.path, serverName: serverName)
        }
    }
}
