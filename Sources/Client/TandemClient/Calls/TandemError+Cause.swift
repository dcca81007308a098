import HTTPTypes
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
        // A 4xx without problem details suggests that this is not a Tandem server. A 5xx may just come from a proxy.
        let hint = 400..<500 ~= status ? "; check that the URL points to Tandem" : ""
        let text = problem.map { "\($0.title): \($0.detail ?? "")" } ?? "status \(status)\(hint)"
        let message = call.redacting("\(call.method.rawValue) \(url): \(text)")
        self.init(Self.code(status, problem, call), message, problem: problem)
        lacksProblem = problem == nil
        isTooLarge = status == 413
        hints.pause = response.headers[.retryAfter].flatMap { UInt32($0) }.map { .seconds($0) } ?? .zero
    }

    /// The error for a problem that a stream reports.
    init(rejecting problem: ProblemDetails) {
        self.init(.rejected, "\(problem.title): \(problem.detail ?? "")", problem: problem)
    }

    init(tokenFailure message: String) {
        self.init(.unavailable, message)
        hints.isTokenFailure = true
    }

    private static func code(_ status: Int, _ problem: ProblemDetails?, _ call: Call) -> Code {
        switch status {
        case _ where call.isWrite && problem?.outcome == .unknown: .outcomeUnknown
        case 307, 308: .unavailable
        case 300..<400: .invalidResponse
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
    /// Parses the problem details of a response; nil if it has none.
    init?(_ response: HTTPClientResponse) {
        guard let type = response.headers[.contentType], type.hasPrefix("application/problem+json"),
            let problem = try? JSONDecoder().decode(ProblemDetails.self, from: Data(response.body))
        else { return nil }
        self = problem
    }
}
