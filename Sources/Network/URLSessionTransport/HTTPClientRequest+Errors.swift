import Foundation
import HTTPTypes
import TandemHTTPTransport

#if canImport(FoundationNetworking)
    import FoundationNetworking
#endif

extension HTTPClientRequest {
    func notSent(_ code: HTTPClientError.Code, _ reason: String, tls: TLSFailure? = nil) -> HTTPClientError {
        var error = interrupted(code, reason)
        error.mayHaveBeenReceived = false
        error.tlsFailure = tls
        return error
    }

    func notSent(_ failure: TLSFailure) -> HTTPClientError {
        notSent(.couldNotConnect, failure.explanation(usesSecret: false), tls: failure)
    }

    func interrupted(_ code: HTTPClientError.Code, _ reason: String) -> HTTPClientError {
        HTTPClientError(code, "\(method.rawValue) \(url): \(reason)", mayHaveBeenReceived: true)
    }

    /// Converts a `URLSession` error. Only a failure to connect proves that the server did not receive the request.
    func translate(_ error: any Error) -> HTTPClientError {
        let reason = error.localizedDescription
        return switch (error as? URLError)?.code ?? .unknown {
        case .cannotConnectToHost: notSent(.refused, "connection refused")
        case .cannotFindHost, .dnsLookupFailed: notSent(.couldNotConnect, reason)
        case .notConnectedToInternet, .dataNotAllowed, .internationalRoamingOff, .callIsActive:
            notSentUnlessBodyLeft("the device is offline: \(reason)")
        case .appTransportSecurityRequiresSecureConnection: notSent(.invalidURL, reason)
        case .serverCertificateUntrusted, .serverCertificateHasUnknownRoot: notSent(.untrusted)
        case .serverCertificateHasBadDate, .serverCertificateNotYetValid: notSent(.expired)
        case .clientCertificateRequired, .clientCertificateRejected: notSent(.rejected)
        // FoundationNetworking reports TLS errors only in libcurl's text.
        case .unknown where reason.contains("certificate"): notSent(.couldNotConnect, reason, tls: .untrusted)
        case .secureConnectionFailed, .unknown: notSentUnlessBodyLeft(reason)
        case .timedOut: interrupted(.timedOut, reason)
        default: interrupted(.connectionLost, reason)
        }
    }

    /// For a failure that can occur both before and during a request. `SessionExchange` tells them apart by the sent
    /// bytes of the body, so a request without a body may have been received.
    private func notSentUnlessBodyLeft(_ reason: String) -> HTTPClientError {
        body.isEmpty ? interrupted(.connectionLost, reason) : notSent(.couldNotConnect, reason)
    }
}
