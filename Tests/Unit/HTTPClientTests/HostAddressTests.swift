import Glibc
import SocketTestSupport
import TandemHTTPClient
import XCTest

final class HostAddressTests: XCTestCase {
    func testIPAddressNeedsNoLookup() {
        for url in ["http://127.0.0.1:1", "https://[::1]:1/path", "http://10.0.0.1"] {
            XCTAssertEqual(HostAddress(url: url).known, .inURL, url)
        }
    }

    func testNameIsResolvedInTheBackground() throws {
        let (descriptor, port) = try Socket.listen()
        defer { close(descriptor) }
        let address = HostAddress(url: "http://localhost:\(port)")
        XCTAssertEqual(address.known, .notFound, "nobody waits for it")
        let deadline = ContinuousClock.now + .seconds(30)
        while address.known == .notFound, ContinuousClock.now < deadline { usleep(1000) }
        XCTAssertEqual(address.known, .found("127.0.0.1"))
    }

    /// The server may soon return at the same address.
    func testResolvedAddressIsKeptUntilANewOneIsFound() throws {
        let (descriptor, port) = try Socket.listen()
        let address = HostAddress(url: "http://localhost:\(port)")
        let deadline = ContinuousClock.now + .seconds(30)
        while address.known == .notFound, ContinuousClock.now < deadline { usleep(1000) }
        close(descriptor)
        address.doubt()
        XCTAssertEqual(address.known, .found("127.0.0.1"))
    }
}
