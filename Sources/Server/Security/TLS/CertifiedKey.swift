import CTandemGnuTLS
import Glibc

/// The names in minted certificates that do not depend on a node's address.
package enum TLSName {
    /// Nodes request this name from each other, and must then present a certificate for it.
    package static let peer = "peer.tandem.invalid"
    /// Every node's certificate for clients includes this name.
    package static let node = "node.tandem.invalid"
}

/// A certificate chain and its private key, as PEM.
struct CertifiedKey: Equatable, Sendable {
    let certificate: String
    let key: String

    /// A validity from 1970 to 9999, so that a wrong clock cannot split a cluster.
    private static let always: ClosedRange<Int64> = 0...253_402_300_799

    static func authority() throws(SecurityError) -> CertifiedKey {
        // Give each authority a unique subject, because verifiers look them up by it.
        try mint(CGNUTLS_AUTHORITY, ["Tandem CA \(Crypto.hex(Crypto.randomBytes(8)))"], valid: always, issuer: nil)
    }

    func issuePeer() throws(SecurityError) -> CertifiedKey {
        try Self.mint(CGNUTLS_SERVER_AND_CLIENT, [TLSName.peer], valid: Self.always, issuer: self)
    }

    /// - Parameter valid: in Unix seconds.
    func issueServer(names: [String], valid: ClosedRange<Int64>) throws(SecurityError) -> CertifiedKey {
        try Self.mint(CGNUTLS_SERVER, names, valid: valid, issuer: self)
    }

    /// The first name is also the subject.
    private static func mint(
        _ role: cgnutls_role,
        _ names: [String],
        valid: ClosedRange<Int64>,
        issuer: CertifiedKey?
    ) throws(SecurityError) -> CertifiedKey {
        var certificate: UnsafeMutablePointer<CChar>?
        var key: UnsafeMutablePointer<CChar>?
        defer {
            free(certificate)
            free(key)
        }
        let list = names.joined(separator: " ")
        let from = valid.lowerBound
        let until = valid.upperBound
        let code = cgnutls_mint(role, names[0], list, from, until, issuer?.certificate, issuer?.key, &certificate, &key)
        guard code == 0, let certificate, let key else {
            throw SecurityError("cannot create a certificate for \(list): \(SecurityError(gnuTLS: code))")
        }
        return CertifiedKey(certificate: String(cString: certificate), key: String(cString: key))
    }
}
