@_exported public import TandemClient
import TandemHTTPTransport
import TandemURLSessionTransport

#if canImport(FoundationNetworking)
    import Foundation
    public import FoundationNetworking
#else
    public import Foundation
#endif

extension TandemClient {
    /// Creates a client that uses `URLSession` on every platform, including Linux.
    ///
    /// - Parameters:
    ///   - urls: One or more node URLs of the same cluster.
    ///   - configuration: The client's limits and credentials.
    ///   - session: Settings such as a proxy or cellular access. The client uses its own timeouts and connection limit,
    ///     and no cache, cookies or stored credentials.
    public convenience init(
        urls: [String],
        configuration: Configuration = Configuration(),
        session: URLSessionConfiguration
    ) {
        let transport = SessionTransport(session, tls: configuration.tls?.current)
        self.init(urls: urls, configuration: configuration, transport: transport, onProgress: nil)
    }
}
