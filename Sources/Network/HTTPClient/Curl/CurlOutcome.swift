import CTandemCurl
import HTTPTypes
import TandemHTTPTransport
import TandemLibC

extension HTTPTransfer {
    /// Translates libcurl's outcome of this transfer.
    func outcome(_ result: ccurl_result, of handle: CurlHandle) -> Result<HTTPClientResponse, HTTPClientError> {
        if handle.wasResent { wasResent = true }
        // libcurl also reports success if the connection closes within the head, or after an interim response.
        let hasFinalHead = head.isComplete && result.status >= 200
        if result.outcome == CCURL_DONE, hasFinalHead {
            let status = HTTPResponse.Status(code: Int(result.status))
            return .success(HTTPClientResponse(status: status, headers: head.fields, body: body, wasResent: wasResent))
        }
        let (code, reason) = explanation(result, handle)
        let tlsFailure = Self.tlsFailure(result)
        let remedy = tlsFailure?.explanation(usesSecret: handle.tls?.serverName != nil)
        var error = HTTPClientError(code, cause: remedy ?? reason, of: request, mayHaveBeenReceived: handle.hasSent)
        error.tlsFailure = tlsFailure
        return .failure(error)
    }

    private static func tlsFailure(_ result: ccurl_result) -> TLSFailure? {
        switch result.tls_failure {
        case CCURL_TLS_UNTRUSTED: .untrusted
        case CCURL_TLS_EXPIRED: .expired
        case CCURL_TLS_WRONG_NAME: .wrongName
        case CCURL_TLS_REJECTED: .rejected
        case CCURL_TLS_UNREADABLE_FILE: .unreadableFile
        case CCURL_TLS_NOT_TLS: .notTLS
        default: nil
        }
    }

    private func explanation(_ result: ccurl_result, _ handle: CurlHandle) -> (HTTPClientError.Code, String) {
        switch result.outcome {
        case CCURL_DONE:
            return (.connectionLost, "the connection closed before the end of the response's headers")
        case CCURL_INVALID_URL:
            return (.invalidURL, "invalid http or https URL (\(handle.errorText))")
        case CCURL_COULD_NOT_CONNECT where result.system_error == ECONNREFUSED && handle.hasSent:
            return (.refused, "the connection closed before a response, and reconnecting was refused")
        case CCURL_COULD_NOT_CONNECT where result.system_error == ECONNREFUSED:
            return (.refused, "connection refused")
        case CCURL_COULD_NOT_CONNECT, CCURL_CONNECT_TIMED_OUT, CCURL_OUT_OF_MEMORY:
            return (.couldNotConnect, handle.errorText)
        case CCURL_STOPPED_BY_OWNER where isTooLarge:
            return (.responseTooLarge, "the response exceeds the limit of \(request.responseBytesMax) bytes")
        case CCURL_NOT_HTTP:
            return (.connectionLost, "the response is not HTTP (\(handle.errorText))")
        case CCURL_TOO_MANY_REDIRECTS:
            return (.connectionLost, "more than \(request.redirectsMax) redirects in a row")
        default:
            return (.connectionLost, handle.errorText)
        }
    }
}
