import ArgumentParser
import TandemAPI
import XCTest

@testable import TandemClientCommands
@testable import TandemCommandSupport
@testable import tandem

final class ValueTests: XCTestCase {
    /// Asserts that parsing fails with a message that contains `words`.
    private func assertRefused<Value>(
        _ text: String,
        by parse: (String) throws -> Value,
        saying words: String = "",
        line: UInt = #line
    ) {
        XCTAssertThrowsError(try parse(text), text, line: line) { error in
            XCTAssertTrue("\(error)".contains(words) || words.isEmpty, "\(text): \(error)", line: line)
        }
    }

    func testDurationsWithUnitsAreParsed() throws {
        XCTAssertEqual(try Duration(parsing: "50ms"), .milliseconds(50))
        XCTAssertEqual(try Duration(parsing: "2s"), .seconds(2))
        XCTAssertEqual(try Duration(parsing: "5m"), .seconds(300))
        XCTAssertEqual(try Duration(parsing: "1h"), .seconds(3600))
        XCTAssertEqual(try Duration(parsing: "1h30m"), .seconds(5400))
        XCTAssertEqual(try Duration(parsing: "1.5s"), .milliseconds(1500))
    }

    func testMalformedOrOutOfRangeDurationsAreRejected() {
        for text in ["", "50", "ms", "-1s", "1h30", "1 s", "2S", "1w", "99999999999999999999s", "9000000h", "٣s"] {
            assertRefused(text, by: Duration.init(parsing:))
        }
    }

    func testDurationsRoundTrip() throws {
        for text in ["50ms", "2s", "90s", "5m", "1h", "0s", "1500ms"] {
            XCTAssertEqual(try Duration(parsing: text).text, text)
        }
    }

    func testSizesInBytesAndBinaryUnitsAreParsed() throws {
        XCTAssertEqual(try ByteCount(parsing: "1024").bytes, 1024)
        XCTAssertEqual(try ByteCount(parsing: "7B").bytes, 7)
        XCTAssertEqual(try ByteCount(parsing: "64KiB").bytes, 65_536)
        XCTAssertEqual(try ByteCount(parsing: "1MiB").bytes, 1_048_576)
        XCTAssertEqual(try ByteCount(parsing: "2GiB").bytes, 2_147_483_648)
    }

    func testMalformedOrOutOfRangeSizesAreRejected() {
        for text in ["", "KiB", "1kb", "1MB", "-1", "1.5MiB", "1 MiB", "9223372036854775807KiB"] {
            assertRefused(text, by: ByteCount.init(parsing:))
        }
    }

    func testValidAddressesAreParsed() throws {
        XCTAssertEqual(try SocketAddress(parsing: "127.0.0.1:12345"), SocketAddress(host: "127.0.0.1", port: 12345))
        XCTAssertEqual(try SocketAddress(parsing: "[::1]:80"), SocketAddress(host: "::1", port: 80))
        XCTAssertEqual(try SocketAddress(parsing: "localhost:1").url, "http://127.0.0.1:1")
        XCTAssertEqual(try SocketAddress(parsing: "[::1]:80").url, "http://[::1]:80")
    }

    func testInvalidAddressIsRejectedWithAReason() {
        for (text, words) in [
            ("", "host"), (":12345", "0.0.0.0:PORT"), ("*:12345", "0.0.0.0:PORT"), ("localhost", "and a port"),
            ("localhost:", "port is missing"), ("localhost:0", "1 to 65535"), ("localhost:65536", "1 to 65535"),
            ("localhost:http", "1 to 65535"), ("::1:80", "brackets"), ("[::1:80", "]"), ("[::1]80", "[ADDRESS]:PORT"),
            ("[1.2.3.4]:80", "not an IPv6"), ("10.0.0.256:80", "not an IPv4"),
            ("http://h:1", "not a URL"),
            ("a b:1", "neither"),
        ] {
            assertRefused(text, by: SocketAddress.init(parsing:), saying: words)
        }
    }

    func testLoopbackAddressesAreRecognized() {
        for host in ["127.0.0.1", "127.8.9.1", "::1", "localhost"] {
            XCTAssertTrue(SocketAddress(host: host, port: 1).isLoopback, host)
        }
        for host in ["0.0.0.0", "::", "10.0.0.1", "example.org"] {
            XCTAssertFalse(SocketAddress(host: host, port: 1).isLoopback, host)
        }
    }

    func testURLsAreNormalized() throws {
        for (text, url) in [
            ("http://10.0.0.1:12345", "http://10.0.0.1:12345"), ("http://10.0.0.1:12345/", "http://10.0.0.1:12345"),
            ("127.0.0.1:12345", "http://127.0.0.1:12345"), ("localhost:1", "http://localhost:1"),
            ("[::1]:1/", "http://[::1]:1"), (" HTTP://tandem.example ", "http://tandem.example"),
            ("http://my_host-1:1", "http://my_host-1:1"),
        ] {
            XCTAssertEqual(try BaseURL(parsing: text).text, url)
        }
    }

    func testInvalidURLIsRejectedWithAReason() {
        for (text, words) in [
            ("", "host is missing"), ("http://", "host is missing"), ("https://h:1/x", "use https://h:1"),
            ("ftp://h:1", "start with http://"), ("tandem", "use http://tandem:12345"),
            ("http://h:1/status", "use http://h:1."), ("http://h:1?x", "use http://h:1."),
            ("http://u@h:1", "user names"), ("http://h:99999", "1 to 65535"), ("http://h:0", "1 to 65535"),
        ] {
            assertRefused(text, by: BaseURL.init(parsing:), saying: words)
        }
    }

    func testValidOriginsAreNormalizedAndInvalidOnesRejected() throws {
        for (text, origin) in [
            ("*", "*"), ("capacitor://localhost", "capacitor://localhost"),
            ("https://app.example.com", "https://app.example.com"),
            ("https://App.example.com:443/", "https://app.example.com"), ("http://localhost:80", "http://localhost"),
            ("http://localhost:5173", "http://localhost:5173"), ("https://[::1]:8443", "https://[::1]:8443"),
        ] {
            XCTAssertEqual(try WebOrigin.text(parsing: text), origin)
        }
        for (text, words) in [
            ("app.example.com", "the scheme"), ("a b://h", "the scheme"), ("https://", "the scheme"),
            ("https://h/path", "Use https://h."), ("https://*.example.com", "list each host"),
        ] {
            assertRefused(text, by: WebOrigin.text(parsing:), saying: words)
        }
    }

    func testMemberArgumentIsParsedIntoNameAndURL() throws {
        let member = try MemberArgument(parsing: "b=http://10.0.0.2:12346/")
        XCTAssertEqual(member.name.text, "b")
        XCTAssertEqual(member.url.text, "http://10.0.0.2:12346")
    }

    func testMemberArgumentWithoutAValidNameAndURLIsRejected() {
        for text in ["", "b", "=http://h:1", "b=h", "b=ftp://h:1", "b b=http://h:1", "b=http://h:1/path"] {
            assertRefused(text, by: MemberArgument.init(parsing:))
        }
    }

    func testLongNodeNamesAndSpecialCharactersAreRejected() throws {
        XCTAssertEqual(try NodeName(parsing: "eu-west_1.a").text, "eu-west_1.a")
        for text in ["", "a b", "ä", "a/b", String(repeating: "a", count: 65)] {
            assertRefused(text, by: NodeName.init(parsing:))
        }
    }
}
