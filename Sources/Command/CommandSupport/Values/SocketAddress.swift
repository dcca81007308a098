import ArgumentParser
import TandemAPI

/// Where a node listens: `127.0.0.1:12345`, `[::1]:12345`, `localhost:12345`, `0.0.0.0:12345`.
package struct SocketAddress: Hashable, Sendable {
    /// An IPv4 or IPv6 literal without brackets, or `localhost`.
    package var host: String
    /// 1 to 65535.
    package var port: UInt16

    package static let usual = SocketAddress(host: "localhost", port: 12345)

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// - Throws: `ValidationError` with the expected format.
    package init(parsing text: String) throws {
        guard !text.contains("://"), !text.contains("@") else {
            throw ValidationError("Use HOST:PORT, such as 127.0.0.1:12345, not a URL.")
        }
        if text.hasPrefix("*:") || text.hasPrefix(":") && !text.hasPrefix("::") {
            throw ValidationError("To listen on all interfaces, use 0.0.0.0:PORT or [::]:PORT.")
        }
        let authority = try Authority(parsing: text)
        guard let port = authority.port else {
            throw ValidationError("Specify an address and a port, such as 127.0.0.1:12345.")
        }
        self.init(host: authority.host, port: port)
    }

    /// Whether only programs on this machine can reach it.
    package var isLoopback: Bool { authority.isLoopback }

    /// False for `localhost`, and for other host names, on which a server can't listen.
    package var isIPAddress: Bool { authority.isIPAddress }

    /// Whether it is a wildcard address, which peers can't connect to.
    package var isWildcard: Bool { authority.isWildcard }

    /// Writes `localhost` as 127.0.0.1, because programs resolve the name differently.
    package var url: String { host == "localhost" ? "http://127.0.0.1:\(port)" : "http://\(text)" }

    package var text: String { authority.text }

    private var authority: Authority { Authority(host: host, port: port) }
}
