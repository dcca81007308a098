package import TandemBroker
package import TandemHTTPServer
import TandemSecurity

/// Serves another protocol on the same port. An adapter sees only requests that match no route, or the home page.
package protocol ProtocolAdapter: Sendable {
    associatedtype Failure: ResponseError

    func recognizes(_ head: Request) -> Bool

    /// Whether requests for this target may wait for messages.
    func mayLast(_ target: String) -> Bool

    /// Rewrites a request as `POST /` with a bearer token, so that the API can authorize and forward it. The
    /// parameter `wait` marks a long poll. It uses `Request.replacing`, because the audit log needs the address.
    ///
    /// - Parameter now: nil if only the head has arrived, in which case a signature can't be verified yet.
    func normalize(_ request: Request, now: Timestamp?) throws(Failure) -> Request

    /// Converts any response, including a problem, to the adapter's protocol.
    func translate(_ response: inout Response)
}

extension ProtocolAdapter {
    /// The exchange with its request normalized; nil if the request was rejected.
    func adapt(_ exchange: any Responder, for route: Route, now: Timestamp, audit: AuditLog?) -> (any Responder)? {
        // The forwarding node has already normalized the request, and will translate the response.
        if exchange.request.isForwarded { return exchange }
        do throws(Failure) {
            let request = try normalize(exchange.request, now: now)
            return TransformingResponder(exchange: exchange, replacement: request, amend: translate)
        } catch {
            let response = error.response(to: exchange.request)
            audit?.record(response, to: exchange.request, route.action(of: audited(exchange.request)), by: .anonymous)
            TransformingResponder(exchange: exchange, amend: translate).respond(response)
            return nil
        }
    }

    /// Rejects unknown keys before their bodies are buffered. The request is authenticated once it is complete.
    func admit(_ head: Request, for route: Route, by authorizer: Authorizer?, audit: AuditLog?) -> Admission {
        do {
            guard let authorizer else { return .accept(nil) }
            let caller = try authorizer.authenticate(head.isForwarded ? head : normalize(head, now: nil))
            // A forwarded request has the token itself.
            if head.isForwarded { return .accept(AdmittedRequest(caller: nil, memoryShare: caller.memoryShare)) }
            let share = authorizer.ledger.unverifiedShare(owner: caller.token?.owner, address: head.remoteAddress)
            return .accept(AdmittedRequest(caller: nil, memoryShare: share))
        } catch {
            var response = (error as? any ResponseError ?? Problem(.tokenInvalid, "\(error)")).response(to: head)
            let caller = { authorizer?.identify(audited(head)) ?? .anonymous }
            audit?.record(response, to: head, route.action(of: audited(head)), by: caller())
            if !head.isForwarded { translate(&response) }
            return .refuse(response)
        }
    }

    /// How the audit log sees a request that is denied before it reaches its route: normalized, if possible.
    private func audited(_ received: Request) -> Request {
        (received.isForwarded ? nil : try? normalize(received, now: nil)) ?? received
    }
}
