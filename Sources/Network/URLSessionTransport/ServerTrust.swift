import Foundation
import TandemHTTPTransport

/// The private certificate authorities that replace the system's.
struct ServerTrust {
    /// DER certificates; empty to use the system's trust store.
    let authorities: [Data]

    /// - Throws: if `URLSession` can't apply the settings. Ignoring them would trust the wrong servers.
    init(_ tls: HTTPClientTLS?, for request: HTTPClientRequest) throws(HTTPClientError) {
        guard tls?.certificateFile == nil, tls?.keyFile == nil else {
            let reason = "URLSession can't load certificateFile or keyFile: remove them, and authenticate with a token"
            throw request.notSent(.couldNotConnect, reason, tls: .unreadableFile)
        }
        guard let path = tls?.authoritiesFile else {
            authorities = []
            return
        }
        let text = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
        authorities = text.components(separatedBy: "-----BEGIN CERTIFICATE-----").dropFirst().compactMap { block in
            Data(base64Encoded: String(block.prefix { $0 != "-" }.filter { !$0.isWhitespace }))
        }
        guard !authorities.isEmpty else { throw request.notSent(.unreadableFile) }
        #if !canImport(Darwin)
            let reason =
                "URLSession does not support authoritiesFile on this platform: use the default transport, or add the "
                + "CA to the system's trust store"
            throw request.notSent(.couldNotConnect, reason, tls: .unreadableFile)
        #endif
    }

    #if canImport(Darwin)
        /// Evaluates the server's certificate with the session's policy, which also verifies the host name.
        func accepts(_ trust: SecTrust) -> Bool {
            let anchors = authorities.compactMap { SecCertificateCreateWithData(nil, $0 as CFData) }
            return !anchors.isEmpty && SecTrustSetAnchorCertificates(trust, anchors as CFArray) == errSecSuccess
                && SecTrustSetAnchorCertificatesOnly(trust, true) == errSecSuccess
                && SecTrustEvaluateWithError(trust, nil)
        }
    #endif
}
