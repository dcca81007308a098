import HTTPTypes
import Messaging
import TandemAPI
import TandemHTTPTransport

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension TandemError {
    /// The error for an unsuccessful response.
    init(_ response: HTTPClientResponse, to call: Call, from url: String) {
        let problem = ProblemDetails(response)
        let status = response.status.code
        let redirect = Redirect(response, to: call, from: url)
        let text = problem.map { "\($0.title): \($0.detail ?? "")" } ?? Self.explanation(of: status, redirect)
        let message = call.redacting("\(call.method.rawValue) \(url): \(text)")
        self.init(Self.code(status, problem, redirect, call), message, problem: problem)
        lacksProblem = problem?.isFromTandem != true
        isTooLarge = status == 413
        hints.pause = Self.pause(askedIn: response.headers)
        hints.isRateLimit = status == 429
    }

    /// The error for a problem that a stream reports.
    init(rejecting problem: ProblemDetails) {
        self.init(.rejected, "\(problem.title): \(problem.detail ?? "")", problem: problem)
    }

    init(tokenFailure message: String) {
        self.init(.unavailable, message)
        hints.isTokenFailure = true
    }

    /// Explains a response without problem details.
    private static func explanation(of status: Int, _ redirect: Redirect?) -> String {
        if let redirect, !redirect.isMove {
            return "status \(status) redirects to \(redirect.target); a proxy probably wants a login: "
                + "let the API's requests pass, or correct the URL"
        }
        // A 4xx suggests that this is not a Tandem server. A 5xx may just come from a proxy.
        return 400..<500 ~= status ? "status \(status); check that the URL points to Tandem" : "status \(status)"
    }

    /// Measures a date against the response's own, because the client's clock may be wrong.
    private static func pause(askedIn headers: HTTPFields) -> Duration {
        guard let text = headers[.retryAfter] else { return .zero }
        let now = headers[.date].flatMap(RetryAfter.time(httpDate:)) ?? Timestamp(Date())
        return .seconds(UInt32(clamping: RetryAfter.seconds(in: text, now: now) ?? 0))
    }

    private static func code(_ status: Int, _ problem: ProblemDetails?, _ redirect: Redirect?, _ call: Call) -> Code {
        switch status {
        case _ where call.isWrite && problem?.outcome == .unknown: .outcomeUnknown
        case 307, 308: redirect?.isMove == true ? .unavailable : .invalidResponse
        case 300..<400: .invalidResponse
        case 409 where problem?.name == "last-differs": .lastDiffers
        case 421 where problem?.name == "not-primary": .unavailable
        case 408, 429: .unavailable
        case 400..<500: .rejected
        // Trust only the cluster's own outcome: a proxy's 503 says nothing about what was stored.
        case _ where call.isWrite: problem?.outcome == .notAccepted ? .unavailable : .outcomeUnknown
        default: .unavailable
        }
    }

    /// The error for a successful response that is unreadable. The outcome of a write is then unknown.
    init(unexpectedResponseTo call: Call) {
        let message = "\(call.method.rawValue) \(call.target): unexpected response; check that the URL points to Tandem"
        self.init(call.isWrite ? .outcomeUnknown : .invalidResponse, call.redacting(message))
        idempotencyKey = call.idempotencyKey
    }

    /// The error for a call that got no response.
    init(_ failure: HTTPClientError, of call: Call) {
        let code: Code =
            switch failure.code {
            case .invalidURL: .rejected
            case .closed where !(call.isWrite && failure.mayHaveBeenReceived): .closed
            case .cancelled where !(call.isWrite && failure.mayHaveBeenReceived): .cancelled
            case _ where call.isWrite && failure.mayHaveBeenReceived: .outcomeUnknown
            case _ where failure.tlsFailure != nil: .rejected
            case .responseTooLarge: .invalidResponse
            default: .unavailable
            }
        self.init(code, call.redacting(failure.message))
        isTLSFailure = failure.tlsFailure != nil
        isTooLarge = failure.code == .responseTooLarge
    }
}

extension ProblemDetails {
    /// A proxy may send problem details of its own.
    var isFromTandem: Bool { type.hasPrefix("/problems/") }

    /// Parses the problem details of a response; nil if it has none.
    init?(_ response: HTTPClientResponse) {
        guard let type = response.headers[.contentType], type.hasPrefix("application/problem+json"),
            let problem = try? JSONDecoder().decode(ProblemDetails.self, from: Data(response.body))
        else { return nil }
        self = problem
    }
}
