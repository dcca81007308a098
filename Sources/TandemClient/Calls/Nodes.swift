import HTTPTypes
import Synchronization

/// The nodes that a client knows, and the one it prefers.
final class Nodes: Sendable {
    static let clusterField: HTTPField.Name = {
        guard let name = HTTPField.Name("Tandem-Cluster") else { preconditionFailure("not a field name") }
        return name
    }()

    private let listed: [String]
    private let preferred: Mutex<String>
    /// The id of the cluster whose node first named one.
    private let clusterID = Mutex<String?>(nil)
    /// Until when the cluster counts as one without idempotency keys. Afterwards it may have been upgraded.
    private let keylessUntil = Mutex<ContinuousClock.Instant?>(nil)

    init(_ urls: [String]) {
        listed = urls.map(Self.tidied)
        preferred = Mutex(listed[0])
    }

    /// The preferred node, then the listed ones from there on, round the list.
    var inOrder: [String] {
        let first = preferred.withLock { $0 }
        guard let place = listed.firstIndex(of: first) else { return [first] + listed }
        return Array(listed[place...] + listed[..<place])
    }

    /// The same without a node that only a redirect named.
    var listedInOrder: [String] { inOrder.filter(listed.contains) }

    /// Prefers this node, because it answered. It may be one that only a redirect named.
    func prefer(_ url: String) {
        preferred.withLock { $0 = url }
    }

    /// Prefers the next node, because this one can't help at the moment.
    func turnAway() {
        preferred.withLock { url in
            let place = listed.firstIndex(of: url).map { $0 + 1 } ?? 0
            url = listed[place % listed.count]
        }
    }

    /// Whether the cluster keeps idempotency keys, as far as is known.
    var knowsKeys: Bool { keylessUntil.withLock { $0.map { $0 < .now } ?? true } }

    func noteLackOfKeys() { keylessUntil.withLock { $0 = .now + .seconds(60) } }

    /// The cluster that a request names: `?` until one is known. Releases that don't know the field ignore it.
    var cluster: String { clusterID.withLock { $0 } ?? "?" }

    func note(cluster: String?) {
        guard let cluster else { return }
        clusterID.withLock { $0 = $0 ?? cluster }
    }

    /// A URL as people write it in a list: with spaces around, or without `http://`.
    private static func tidied(_ url: String) -> String {
        var text = url.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return withoutTrailingSlash(text.contains("://") ? String(text) : "http://\(text)")
    }

    /// Whether `url` is unencrypted although the client was given only encrypted ones.
    func isDowngrade(_ url: String) -> Bool { !Self.isHTTPS(url) && listed.allSatisfy(Self.isHTTPS) }

    static func isHTTPS(_ url: String) -> Bool { url.prefix(8).lowercased() == "https://" }

    static func withoutTrailingSlash(_ url: String) -> String {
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
