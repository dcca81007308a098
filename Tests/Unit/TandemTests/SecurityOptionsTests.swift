import ArgumentParser
import TandemHTTPServer
import TandemNodeRuntime
import TandemReplica
import XCTest

@testable import TandemCommandSupport
@testable import TandemSharedAPI
@testable import tandem

final class SecurityOptionsTests: XCTestCase {
    private func configuration(_ line: String) throws -> ServerConfiguration {
        try Serve.parse(line.split(separator: " ").map(String.init)).serverConfiguration
    }

    func testInvalidCombinationsNameTheRemedy() {
        for (line, remedy) in [
            ("--listen 10.0.0.1:1", "tandem secret new"), ("--proxy 10.0.0.0/8", "--secret"),
            ("--tls-cert c --tls-key k", "--secret"), ("--secret s --tls-cert c", "--tls-key"),
            ("--voter a=https://h:1", "--secret"), ("--secret s --proxy nginx", "10.0.0.0/24"),
            ("--connections-per-address 0", "at least 1"),
            ("--secret s --voter a=https://h:1 --voter b=http://h:1", "--voter"),
        ] {
            XCTAssertThrowsError(try configuration(line), line) {
                XCTAssert(Serve.message(for: $0).contains(remedy), line)
            }
        }
    }

    func testInvalidProviderOptionsNameTheRemedy() throws {
        let valid = "--secret s --issuer p=https://login.test --audience tandem --grant p=status"
        XCTAssertNoThrow(try configuration(valid))
        for (old, new, remedy) in [
            ("--secret s", "", "requires a secret"), ("--audience tandem", "", "--audience"),
            ("--grant p=status", "", "has no scopes"), ("p=status", "q=status", "--issuer q=URL"),
            ("p=status", "p=root", "is not a scope"), ("https", "http", "https://"),
            ("p=https", "https", "provider's name"), ("p=", "tandem=", "reserved"),
            ("--secret s", "--secret s --issuer p=https://other.test", "twice"),
            ("--secret s", "--secret s --issuer q=https://login.test", "same issuer"),
            ("--secret s", "--secret s --issuer-keys p=http://keys.test/", "https://"),
            ("--secret s", "--secret s --issuer-refresh 0s", "from 1s"),
        ] {
            XCTAssertThrowsError(try configuration(valid.replacing(old, with: new)), remedy) {
                XCTAssert(Serve.message(for: $0).contains(remedy), Serve.message(for: $0))
            }
        }
    }

    func testMemberURLsAreStoredAsHTTP() throws {
        let node = try configuration(
            "--secret s --listen 0.0.0.0:1 --id a --voter a=https://h:1 --voter b=https://[::1]"
        ).replica
        XCTAssertEqual(node.url, "http://h:1")
        XCTAssertEqual(node.members.map(\.url), ["http://h:1", "http://[::1]:443"])
    }

    func testPerAddressLimitIsOnByDefaultOnlyWithASecret() throws {
        let lines = ["", "--secret s", "--connections-per-address 5"]
        XCTAssertEqual(try lines.map { try configuration($0).api.server.connectionsPerAddressMax }, [nil, 2000, 5])
        XCTAssertEqual(try lines.map { try configuration($0).api.server.scalesAddressLimit }, [true, true, false])
    }
}
