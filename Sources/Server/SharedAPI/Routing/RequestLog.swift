import HTTPTypes
import Logging
import TandemBroker
import TandemCoding
import TandemHTTPServer
import TandemSecurity

/// Logs each completed request, for nodes with `--log-level debug`.
struct RequestLog: Sendable {
    private let logger: Logger
    private let isEnabled: Bool

    init(logger: Logger) {
        self.logger = logger
        isEnabled = logger.logLevel <= .debug
    }

    /// - Returns: the responder that the handler must use.
    func follow(_ exchange: any Responder, on route: Route) -> any Responder {
        guard isEnabled else { return exchange }
        let (request, begun) = (exchange.request, ContinuousClock.now)
        return TransformingResponder(exchange: exchange) { record($0, to: request, on: route, after: .now - begun) }
    }

    func record(_ response: Response, to request: Request, on route: Route?, after duration: Duration) {
        guard isEnabled else { return }
        var metadata = Self.cause(of: response, hasMessages: route?.body != .settings)
        metadata["method"] = "\(request.method)"
        // Cut the path at "=", because a mistyped URL can have access_token=... in it.
        metadata["path"] = "\(JWT.redacting(request.path).prefix { $0 != "=" })"
        metadata["status"] = "\(response.status.code)"
        metadata["milliseconds"] = "\((duration / .milliseconds(1) * 100).rounded() / 100)"
        logger.debug("request completed", metadata: metadata)
    }

    /// Why a request was refused. It is read from the response, which may come from the primary.
    ///
    /// The detail and the names of unknown message fields are omitted, because they can quote the content.
    private static func cause(of response: Response, hasMessages: Bool) -> Logger.Metadata {
        guard response.header(.contentType) == Problem.mediaType,
            case .object(let members)? = try? JSONScanner.document(response.body, membersMax: .max)
        else { return [:] }
        var metadata: Logger.Metadata = [:]
        for member in members {
            switch (member.name, member.value) {
            case ("type", .string(let type)): metadata["problem"] = .string(type)
            case ("field", .string(let name)):
                let isSafe = !hasMessages || (MessageFields.names + MessageFields.serverNames).contains(name)
                metadata["field"] = .string(isSafe ? name : "(unknown)")
            case ("parameter", .string(let text)), ("position", .number(let text)):
                metadata[member.name] = .string(text.excerpt)
            default: break
            }
        }
        return metadata
    }
}
