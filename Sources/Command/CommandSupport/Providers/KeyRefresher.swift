import HTTPTypes
import Logging
import TandemHTTPClient
import TandemHTTPTransport
package import TandemSecurity
import TandemThreads

/// Keeps the keys of one identity provider current. Each has its own thread, so that an outage delays no other.
package final class KeyRefresher: Sendable {
    /// The time between attempts after a failure or an unknown key. It bounds what forged tokens cost the provider.
    private static let retryInterval = Duration.seconds(5)
    private static let fileInterval = Duration.seconds(1)
    private static let documentBytesMax = 512 << 10

    private let provider: IdentityProvider
    private let interval: Duration
    private let client: HTTPClient
    private let logger = Logger(label: "providers")
    private let thread = WorkerThread(name: "provider-keys")
    private let wake = Semaphore()
    private let stopping = Semaphore()

    /// Starts a refresher for each provider. The caller must stop them.
    ///
    /// - Parameter directory: where fetched keys are kept for the next start, or nil to keep none.
    package static func start(for credentials: Credentials, options: ProviderOptions, directory: String?)
        -> [KeyRefresher]
    {
        credentials.providers.map { provider in
            let refresher = KeyRefresher(provider, options: options)
            let isFile = if case .file = provider.settings.source { true } else { false }
            refresher.start(savingTo: isFile ? nil : directory.map { "\($0)/issuer-\(provider.settings.name).keys" })
            return refresher
        }
    }

    private init(_ provider: IdentityProvider, options: ProviderOptions) {
        self.provider = provider
        interval = if case .file = provider.settings.source { Self.fileInterval } else { options.issuerRefresh }
        let tls = HTTPClientTLS(authoritiesFile: options.authoritiesFile(of: provider.settings.name))
        client = HTTPClient(name: "provider", connectionsPerHostMax: 1, tls: tls)
    }

    package func stop() {
        stopping.signal()
        wake.signal()
        client.close()
        thread.join()
    }

    private func start(savingTo path: String?) {
        do throws(SecurityError) {
            if let path { try provider.restore(from: path) }
        } catch {
            logger.warning("ignoring the saved keys of a provider", metadata: ["error": "\(error)"])
        }
        thread.start { [self] in
            var installed: [UInt8]?
            let pause = min(interval, Self.retryInterval)
            while true {
                provider.onUnknownKey { [wake] in wake.signal() }
                let isCurrent = refresh(&installed, savingTo: path)
                if stopping.wait(atMost: pause) { return }
                _ = wake.wait(atMost: isCurrent ? interval - pause : .zero)
                if stopping.wait(atMost: .zero) { return }
            }
        }
    }

    /// Returns false after a failure.
    ///
    /// - Parameter installed: the key set that is both in use and saved.
    private func refresh(_ installed: inout [UInt8]?, savingTo path: String?) -> Bool {
        do throws(SecurityError) {
            let keySet = try readKeySet()
            if keySet != installed {
                try provider.install(keySet: keySet)
                installed = nil
                if let path { try provider.save(keySet: keySet, to: path) }
                installed = keySet
                logger.info("loaded the keys of a provider", metadata: ["issuer": "\(provider.settings.name)"])
            }
            try provider.requireKeys()
            provider.record(failure: nil)
            return true
        } catch {
            provider.record(failure: error)
            return false
        }
    }

    private func readKeySet() throws(SecurityError) -> [UInt8] {
        switch provider.settings.source {
        case .file(let path): try IdentityProvider.readKeySet(at: path)
        case .url(let url): try fetch(url)
        case .discovery(let url): try fetch(provider.settings.keySetURL(inDiscovery: fetch(url)))
        }
    }

    /// Follows no redirect, because its target could be plain HTTP.
    private func fetch(_ url: String) throws(SecurityError) -> [UInt8] {
        let request = HTTPClientRequest(
            url: url,
            headers: [
                .accept: "application/json, application/jwk-set+json", .userAgent: "tandem/\(TandemVersion.text)",
            ],
            timeout: .seconds(10),
            responseBytesMax: Self.documentBytesMax
        )
        // A query may contain a credential.
        let shown: Substring = url.prefix { $0 != "?" }
        switch client.exchange(request) {
        case .success(let response) where response.status == .ok: return response.body
        case .success(let response): throw SecurityError("\(shown) responded with status \(response.status.code)")
        case .failure(let error) where error.tlsFailure != nil:
            throw SecurityError("the TLS connection to \(shown) failed; check its certificate and --issuer-ca")
        case .failure(let error): throw SecurityError("the request for \(shown) failed (\(error.cause))")
        }
    }
}
