import HTTPTypes
import Synchronization
import TandemAPI

/// The nodes that a client knows, and the one it prefers.
final class Nodes: Sendable {
    static let clusterField: HTTPField.Name = {
        guard let name = HTTPField.Name("Tandem-Cluster") else { preconditionFailure("not a field name") }
        return name
    }()

    /// If it is empty, the client refuses each call before it chooses a node.
    let listed: [String]
    /// A listed URL that would expose the token. The client then refuses each call.
    let unencrypted: String?
    private let preferred: Mutex<String>
    /// The cluster id from the first response that had one.
    private let clusterID = Mutex<String?>(nil)

    init(_ urls: [String], configuration: TandemClient.Configuration = .init()) {
        listed = urls.filter { !$0.allSatisfy(\.isWhitespace) }.map { Self.url(for: $0, with: configuration) }
        unencrypted = configuration.hasToken ? listed.first(where: Self.isRemoteHTTP) : nil
        preferred = Mutex(listed.first ?? "")
    }

    /// The preferred node, followed by the listed nodes in round-robin order.
    var inOrder: [String] {
        let first = preferred.withLock { $0 }
        guard let place = listed.firstIndex(of: first) else { return [first] + listed }
        return Array(listed[place...] + listed[..<place])
    }

    /// Like `inOrder`, but without a node that is known only from a redirect.
    var listedInOrder: [String] { inOrder.filter(listed.contains) }

    /// Prefers a node that responded, even if it is known only from a redirect.
    func prefer(_ url: String) {
        preferred.withLock { $0 = url }
    }

    /// Prefers another node instead of one that hangs.
    func replace(_ hung: String, with responsive: String) {
        preferred.withLock { if $0 == hung { $0 = responsive } }
    }

    /// Prefers the next node instead of one that is unavailable.
    func avoid(_ node: String) {
        preferred.withLock { url in
            guard Self.base(of: url) == node else { return }
            let place = listed.firstIndex(of: url).map { $0 + 1 } ?? 0
            url = listed[place % listed.count]
        }
    }

    /// The cluster id to send with requests, or `?` until it is known.
    var cluster: String { clusterID.withLock { $0 } ?? "?" }

    func note(cluster: String?) {
        guard let cluster else { return }
        clusterID.withLock { $0 = $0 ?? cluster }
    }

    /// Normalizes a URL that may have surrounding spaces or lack `http://`. It hides a user and a password, because
    /// errors quote URLs, and the client refuses such a URL anyway.
    static func tidied(_ url: String) -> String {
        var text = url.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        if let userEnd = text.lastIndex(of: "@") {
            let userStart = text[..<userEnd].firstRange(of: "://")?.upperBound ?? text.startIndex
            text = "\(text[..<userStart])***\(text[userEnd...])"
        }
        return withoutTrailingSlash(text.contains("://") ? String(text) : "http://\(text)")
    }

    /// The URL to connect to. A token implies TLS, unless the node has `http://` and the client has no CA file.
    static func url(for node: String, with configuration: TandemClient.Configuration) -> String {
        let url = tidied(node)
        let impliesTLS = configuration.hasToken && (!node.contains("://") || configuration.authoritiesFile != nil)
        guard impliesTLS, isHTTP(url) else { return url }
        return "https" + url.dropFirst("http".count)
    }

    /// Whether `url` is plain HTTP although it leaves this machine, or the client was given only HTTPS URLs.
    func isDowngrade(_ url: String) -> Bool {
        !Self.isHTTPS(url) && (listed.allSatisfy(Self.isHTTPS) || Self.isRemoteHTTP(url))
    }

    private static func isRemoteHTTP(_ url: String) -> Bool {
        isHTTP(url) && BaseURL(originOf: base(of: url))?.isLoopback != true
    }

    private static func isHTTP(_ url: String) -> Bool { url.prefix(7).lowercased() == "http://" }

    static func isHTTPS(_ url: String) -> Bool { url.prefix(8).lowercased() == "https://" }

    /// A redirect never leads from HTTPS to HTTP, which would expose the token.
    static func mayRedirect(from source: String, to target: String) -> Bool {
        isHTTPS(target) || (target.hasPrefix("http://") && !isHTTPS(source))
    }

    private static func withoutTrailingSlash(_ url: String) -> String {
        url.hasSuffix("/") ? String(url.dropLast()) : url
    }

    /// Scheme, host and port of a URL.
    static func base(of url: String) -> String {
        let bytes = url.utf8
        guard let colon = bytes.firstIndex(of: UInt8(ascii: ":")), bytes[colon...].starts(with: "://".utf8) else {
            return url
        }
        let authority = bytes.index(colon, offsetBy: 3)
        return String(url[..<(bytes[authority...].firstIndex(of: UInt8(ascii: "/")) ?? bytes.endIndex)])
    }
}
