package import TandemHTTPTransport

extension TandemClient {
    /// A client's limits and credentials. The defaults suit a cluster with default settings.
    public struct Configuration: Hashable, Sendable {
        /// The timeout for a call, including all retries.
        public var timeout: Duration = .seconds(15)
        /// The idle timeout for one attempt. It should exceed the nodes' `--request-timeout`.
        public var attemptTimeout: Duration = .seconds(6)
        /// The timeout for connecting to a node.
        public var connectTimeout: Duration = .seconds(2)
        /// How long a node may be silent while calls wait for it, before the client checks `/livez`.
        /// If the node hangs, they move to another node. A client with one URL makes no checks, and nil turns them off.
        public var healthCheckInterval: Duration? = .milliseconds(1250)
        /// How often a node sends a keep-alive on an idle subscription, in whole seconds from 1 to 3600. The
        /// subscription reconnects if one is late by two seconds or by a third of the interval, whichever is longer.
        /// A long interval saves battery, and delays that.
        public var keepAlive: Duration = .seconds(2)
        /// The polling interval of `follow` if the server version does not support streams.
        public var pollInterval: Duration = .milliseconds(200)
        /// The token sent with every call as `Authorization: Bearer …`. It needs TLS, except on this machine.
        public var token: String?
        /// A source of short-lived tokens. It takes precedence over `token`.
        public var tokenProvider: TokenProvider?
        /// The maximum response size. The default fits the largest page that a node returns.
        public var responseBytesMax: Int = 160 << 20
        /// A PEM file of the only trusted CAs, such as `tandem.secret.ca.pem`, or nil for the system trust store.
        public var authoritiesFile: String?
        /// A PEM file with this client's certificate, for a proxy that requires one.
        public var certificateFile: String?
        /// A PEM file with the private key of `certificateFile`.
        public var keyFile: String?
        /// TLS settings that can change at run time. They replace `authoritiesFile`, `certificateFile` and `keyFile`.
        package var tlsSource: TLSSourceReference?

        /// A configuration with the defaults.
        public init() {}

        var hasToken: Bool { tokenProvider != nil || token?.isEmpty == false }

        /// This configuration with durations that a timer accepts. The others have narrower limits of their own.
        var clamped: Configuration {
            var clamped = self
            clamped.timeout = timeout.clamped
            clamped.attemptTimeout = attemptTimeout.clamped
            clamped.connectTimeout = connectTimeout.clamped
            clamped.pollInterval = pollInterval.clamped
            return clamped
        }

        package var tls: (any HTTPClientTLSSource)? {
            if let tlsSource { return tlsSource.source }
            guard authoritiesFile != nil || certificateFile != nil || keyFile != nil else { return nil }
            return HTTPClientTLS(
                authoritiesFile: authoritiesFile,
                certificateFile: certificateFile,
                keyFile: keyFile
            )
        }
    }
}

/// Compares a source by identity, so that a configuration stays `Hashable`.
package struct TLSSourceReference: Hashable, Sendable {
    let source: any HTTPClientTLSSource & AnyObject

    package init(_ source: any HTTPClientTLSSource & AnyObject) { self.source = source }

    package static func == (left: Self, right: Self) -> Bool { left.source === right.source }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(source)) }
}
