import TandemAPI

/// The scheme, host and port of a webhook receiver. A node pushes only to the origins of `--push-to`.
package struct PushOrigin: Hashable, Sendable, CustomStringConvertible {
    package let description: String

    package init(parsing text: String) throws { self.init(try BaseURL(parsingReachable: text)) }

    package init?(ofURL url: String) {
        guard let origin = BaseURL(originOf: url) else { return nil }
        self.init(origin)
    }

    private init(_ url: BaseURL) {
        let defaultPort = url.isHTTPS ? ":443" : ":80"
        description = url.text.dropLast(url.text.hasSuffix(defaultPort) ? defaultPort.count : 0).lowercased()
    }
}
