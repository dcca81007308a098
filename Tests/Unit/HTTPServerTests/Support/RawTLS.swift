import CTandemGnuTLSClient
import Foundation
import XCTest

@testable import TandemSecurity

/// A blocking TLS client session for ``RawClient``. It does not verify the server.
final class RawTLS {
    struct Options {
        var serverName = TLSName.node
        /// A PEM file with the client's certificate and key.
        var identityFile: String?
        var priority = "NORMAL"
    }

    private var session: gnutls_session_t?
    private var credentials: gnutls_certificate_credentials_t?

    init(socket: Int32, _ options: Options) throws {
        gnutls_init(&session, GNUTLS_FORCE_CLIENT_CERT.rawValue | 1 << 1)  // GNUTLS_CLIENT is also a macro.
        gnutls_certificate_allocate_credentials(&credentials)
        if let file = options.identityFile {
            XCTAssertEqual(gnutls_certificate_set_x509_key_file(credentials, file, file, GNUTLS_X509_FMT_PEM), 0)
        }
        XCTAssertEqual(gnutls_priority_set_direct(session, options.priority, nil), 0)
        gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, UnsafeMutableRawPointer(credentials))
        gnutls_server_name_set(session, GNUTLS_NAME_DNS, options.serverName, options.serverName.utf8.count)
        gnutls_transport_set_int2(session, socket, socket)
        try handshake()
    }

    deinit {
        gnutls_deinit(session)
        gnutls_certificate_free_credentials(credentials)
    }

    func handshake() throws {
        let code = gnutls_handshake(session)
        guard code == 0 else { throw RawClient.Failure(description: String(cString: gnutls_strerror(code))) }
    }

    func send(_ bytes: UnsafeRawBufferPointer) -> Int { gnutls_record_send(session, bytes.baseAddress, bytes.count) }

    func receive(into buffer: inout [UInt8]) -> Int {
        let count = gnutls_record_recv(session, &buffer, buffer.count)
        return count == GNUTLS_E_PREMATURE_TERMINATION || count == GNUTLS_E_INVALID_SESSION ? 0 : count
    }
}

/// Marks a test case whose servers and clients use TLS.
protocol OverTLS {}

extension XCTestCase {
    /// The path of a file that is deleted after the test.
    func temporaryFile(_ text: String) throws -> String {
        let path = NSTemporaryDirectory() + "tandem-tls-\(UUID())"
        try text.write(toFile: path, atomically: true, encoding: .utf8)
        addTeardownBlock { try FileManager.default.removeItem(atPath: path) }
        return path
    }

    func makeCredentials(_ secret: Secret, allowsInsecure: Bool = false) throws -> Credentials {
        try Credentials(secretFile: SecretFile(path: temporaryFile(secret.text)), allowsInsecure: allowsInsecure)
    }

    /// Options that request the peers' name and present this certificate.
    func asPeer(_ identity: CertifiedKey?) throws -> RawTLS.Options {
        RawTLS.Options(
            serverName: TLSName.peer,
            identityFile: try identity.map { try temporaryFile($0.certificate + $0.key) }
        )
    }
}
