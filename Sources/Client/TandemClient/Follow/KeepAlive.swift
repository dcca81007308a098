import HTTPTypes
import TandemHTTPTransport

/// The interval at which an idle stream carries a keep-alive. A stream that misses one has a hung node or a dead link.
struct KeepAlive: Hashable, Sendable {
    /// A node's interval if a proxy has removed the preference.
    private static let standard = KeepAlive(.seconds(15))
    private static let shortest = KeepAlive(.seconds(1))
    private static let toleranceMin = Duration.seconds(2)
    private static let prefix = "keep-alive="

    private let seconds: Int

    /// Nodes accept whole seconds, up to an hour.
    init(_ interval: Duration) {
        seconds = Int(min(max(interval / .seconds(1), 1), 3600).rounded(.up))
    }

    /// The interval that a node has confirmed in its response.
    private init(appliedIn headers: HTTPFields) {
        let applied = HTTPField.Name("Preference-Applied").flatMap { headers[$0] } ?? ""
        let preference = applied.split { $0 == "," || $0 == " " }.first { $0.hasPrefix(Self.prefix) }
        let seconds = preference.flatMap { UInt32($0.dropFirst(Self.prefix.count)) }
        self = seconds.map { KeepAlive(.seconds($0)) } ?? .standard
    }

    /// The value of the header `Prefer`.
    var preference: String { "\(Self.prefix)\(seconds)" }

    private var silenceMax: Duration {
        let interval = Duration.seconds(seconds)
        return interval + max(Self.toleranceMin, interval / 3)
    }

    /// Makes the transport end an event stream once a keep-alive is overdue.
    static let streaming = HTTPClientRequest.Streaming(
        mediaType: "text/event-stream",
        silenceMax: shortest.silenceMax,
        extendedBy: { KeepAlive(appliedIn: $0).silenceMax }
    )
}
