import Foundation
import XCTest

@testable import TandemSecurity

final class SecretTests: XCTestCase {
    private func makeFile() throws -> SecretFile {
        let directory = NSTemporaryDirectory() + "tandem-secret-\(UUID())"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        addTeardownBlock { try FileManager.default.removeItem(atPath: directory) }
        let file = SecretFile(path: directory + "/secret")
        try file.create(.generate())
        return file
    }

    private func mode(_ path: String) throws -> Int? {
        try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
    }

    /// FIPS 180-2 and RFC 4231, case 2.
    func testPrimitivesMatchPublishedVectors() {
        XCTAssertEqual(
            Crypto.hex(Crypto.sha256(Array("abc".utf8))),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        )
        XCTAssertEqual(
            Crypto.hex(Crypto.hmac(Array("what do ya want for nothing?".utf8), key: Array("Jefe".utf8))),
            "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"
        )
        XCTAssertEqual(
            [[1, 2], [1, 3], [1], []].map { Crypto.constantTimeEqual($0, [1, 2]) },
            [true, false, false, false]
        )
    }

    func testSecretRotationStepsAreRejectedOutOfOrder() throws {
        let first = try Secret.generate()
        let added = try first.adding()
        let switched = try added.switching()
        XCTAssertEqual(added.signer, first.signer)
        XCTAssertEqual(try switched.dropping().generations, [added.generations[1]])
        XCTAssertThrowsError(try first.switching())
        XCTAssertThrowsError(try added.adding())
        XCTAssertThrowsError(try added.dropping())
        XCTAssertThrowsError(try switched.switching())
        for secret in [first, added, switched] { XCTAssertEqual(try Secret(parsing: secret.text), secret) }
    }

    func testSecretFileThatIsTruncatedOrHasAMismatchedKeyIsRejected() throws {
        let secret = try Secret.generate().adding()
        let lines = secret.text.split(separator: "\n")
        for count in lines.indices {
            XCTAssertThrowsError(try Secret(parsing: lines[..<count].joined(separator: "\n")))
        }
        let keys = secret.generations.map(\.authority.key)
        XCTAssertThrowsError(try Secret(parsing: secret.text.replacingOccurrences(of: keys[0], with: keys[1])))
        XCTAssertEqual(try Secret(parsing: lines.joined(separator: "\r\n")), secret)
    }

    func testSecretFileIsPrivateAndNeverOverwritten() throws {
        let file = try makeFile()
        XCTAssertEqual(try [file.path, file.authoritiesPath].map(mode), [0o600, 0o644])
        let next = try file.read().adding()
        chmod(file.path, 0o640)
        try file.replace(with: next)
        XCTAssertThrowsError(try file.create(.generate()))
        XCTAssertEqual(try file.read(), next)
        XCTAssertEqual(try mode(file.path), 0o640)
        XCTAssertEqual(try String(contentsOfFile: file.authoritiesPath, encoding: .utf8), next.authorities)
    }

    func testInvalidSecretFileFailsStartupButAReloadKeepsTheOldSecret() throws {
        let file = try makeFile()
        let (secret, credentials) = (try file.read(), try Credentials(secretFile: file))
        try "garbage".write(toFile: file.path, atomically: true, encoding: .utf8)
        XCTAssertThrowsError(try Credentials(secretFile: file)) { XCTAssert("\($0)".contains("tandem secret new")) }
        credentials.reload()
        XCTAssertEqual(credentials.secret, secret)
        XCTAssertEqual(credentials.reloadErrors.count, 1)
        try file.replace(with: secret.adding())
        credentials.reload()
        XCTAssertEqual(credentials.secret?.generations.count, 2)
        XCTAssertEqual(credentials.reloadErrors, [])
    }

    func testCertificateReplacesTheOldOneOnlyOnceItIsValid() throws {
        let file = try makeFile()
        let authority = try file.read().signer.authority
        let files = CertificateFiles(certificate: file.path + ".crt", key: file.path + ".key")
        let now = Int64(time(nil))
        let day = NodeCertificates.day
        func install(valid: ClosedRange<Int64>) throws {
            let issued = try authority.issueServer(names: ["example.test"], valid: valid)
            try issued.certificate.write(toFile: files.certificate, atomically: true, encoding: .utf8)
            try issued.key.write(toFile: files.key, atomically: true, encoding: .utf8)
        }
        try install(valid: now - day...now + 5 * day)
        let credentials = try Credentials(secretFile: file, certificateFiles: files)
        try install(valid: now + day...now + 90 * day)
        credentials.reload(now: now)
        XCTAssertEqual(credentials.reloadErrors.map { "\($0)".contains("is not valid until") }, [true])
        XCTAssertEqual(credentials.expiryWarning?.contains("expires within"), true, "the old one is in use")
        credentials.reload(now: now + day)
        XCTAssertEqual(credentials.reloadErrors, [])
        XCTAssertEqual(credentials.expiryWarning?.contains("expires within"), false, "the new one is in use")

        let started = try Credentials(secretFile: file, certificateFiles: files)
        XCTAssertEqual(started.expiryWarning?.contains("is not valid until"), true)
    }

    func testServerNameIsFoundInAFragmentedTLSClientHello() {
        let name: [UInt8] = [0, 10, 0, 0, 0, 6, 0, 4, 0, 0, 1, 104]
        let body: [UInt8] = [3, 3] + [UInt8](repeating: 0, count: 32) + [0, 0, 2, 0x13, 1, 1, 0] + name
        let message = [1, 0, 0, UInt8(body.count)] + body
        for cut in 1..<message.count {
            let records = [message[..<cut], message[cut...]].flatMap { part -> [UInt8] in
                [22, 3, 1, 0, UInt8(part.count)] + part
            }
            XCTAssertEqual(TLSSession.serverName(inHello: records[...]), "h")
            XCTAssertNil(TLSSession.serverName(inHello: records.dropLast(cut)))
        }
    }
}
