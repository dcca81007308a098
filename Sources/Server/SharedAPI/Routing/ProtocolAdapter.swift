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
    /// parameter `wait` marks a long poll.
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
            record(response, to: exchange.request, on: route, in: audit) { _ in .anonymous }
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
            record(response, to: head, on: route, in: audit) { authorizer?.identify($0) ?? .anonymous }
            if !head.isForwarded { translate(&response) }
            return .refuse(response)
        }
    }

    /// Logs the denial of a request that has not reached its route.
    private func record(
        _ denial: Response,
        to received: Request,
        on route: Route,
        in audit: AuditLog?,
        caller: (Request) -> Caller
    ) {
        guard let audit else { return }
        let request = (received.isForwarded ? nil : try? normalize(received, now: nil)) ?? received
        audit.record(denial, to: received, route.action(of: request), by: caller(request), from: received.remoteAddress)
    }
}
