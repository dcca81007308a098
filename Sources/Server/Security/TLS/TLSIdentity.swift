import CTandemGnuTLS

/// A certificate and its key, loaded into GnuTLS.
// Immutable, and GnuTLS lets threads share credentials.
final class TLSIdentity: @unchecked Sendable {
    let pointer: OpaquePointer

    /// - Parameter authorities: the issuers of acceptable client certificates, as PEM.
    init(_ source: CertifiedKey, trusting authorities: String? = nil) throws(SecurityError) {
        var pointer: OpaquePointer?
        let code = cgnutls_identity_new(source.certificate, source.key, authorities, &pointer)
        guard let pointer else { throw SecurityError(gnuTLS: code) }
        self.pointer = pointer
    }

    deinit { cgnutls_identity_free(pointer) }

    /// In Unix seconds.
    var activation: Int64 { cgnutls_identity_activation(pointer) }
    /// In Unix seconds.
    var expiry: Int64 { cgnutls_identity_expiry(pointer) }
    var isSelfSigned: Bool { cgnutls_identity_is_self_signed(pointer) }

    func matches(_ host: String) -> Bool { cgnutls_identity_matches(pointer, host) }
}
