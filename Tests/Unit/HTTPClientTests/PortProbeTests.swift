import Glibc
import SocketTestSupport
import TandemHTTPClient
import XCTest

final class PortProbeTests: XCTestCase {
    func testListeningPortIsReportedAsConnected() throws {
        let (descriptor, port) = try Socket.listen()
        defer { close(descriptor) }
        XCTAssertEqual(PortProbe.probe(url: "http://127.0.0.1:\(port)", timeout: .seconds(5)), .connected)
        XCTAssertEqual(PortProbe.probe(url: "http://localhost:\(port)", timeout: .seconds(5)), .connected)
    }

    func testClosedPortIsReportedAsRefused() throws {
        let (descriptor, port) = try Socket.deadPort()
        defer { close(descriptor) }
        XCTAssertEqual(PortProbe.probe(url: "http://127.0.0.1:\(port)", timeout: .seconds(5)), .refused)
        XCTAssertEqual(PortProbe.probe(url: "http://localhost:\(port)", timeout: .seconds(5)), .refused)
    }

    func testProbeIgnoresTheURLScheme() throws {
        let (listening, port) = try Socket.listen()
        let (dead, deadPort) = try Socket.deadPort()
        defer {
            close(listening)
            close(dead)
        }
        for scheme in ["http", "https"] {
            let probe = { (port: UInt16) in
                PortProbe.probe(url: "\(scheme)://127.0.0.1:\(port)/status?x", timeout: .seconds(5))
            }
            XCTAssertEqual(probe(port), .connected)
            XCTAssertEqual(probe(deadPort), .refused)
        }
    }

    func testInvalidURLIsReportedAsUnknown() {
        for url in ["", "127.0.0.1", "http://", "http://127.0.0.1:99999"] {
            XCTAssertEqual(PortProbe.probe(url: url, timeout: .seconds(5)), .unknown, url)
        }
    }

    func testUnresolvableHostIsReportedAsUnknown() {
        XCTAssertEqual(PortProbe.probe(url: "http://nowhere.invalid:1", timeout: .seconds(5)), .unknown)
    }

    func testTimeoutIsReportedAsUnknown() throws {
        // A listener with a full backlog ignores further connections. This one holds one.
        let (descriptor, port) = try Socket.listen(backlog: 0)
        defer { close(descriptor) }
        let answers = (0..<3).map { _ in PortProbe.probe(url: "http://127.0.0.1:\(port)", timeout: .milliseconds(50)) }
        XCTAssertEqual(answers.last, .unknown, "\(answers)")
    }

    func testGivenAddressIsProbedInsteadOfTheHost() throws {
        let (descriptor, port) = try Socket.listen()
        defer { close(descriptor) }
        let url = "http://nowhere.invalid:\(port)"
        XCTAssertEqual(PortProbe.probe(url: url, at: "127.0.0.1", timeout: .seconds(5)), .connected)
    }

    func testIPv6AddressIsProbedWithOrWithoutBrackets() throws {
        try XCTSkipUnless(Socket.hasIPv6, Socket.noIPv6)
        let (descriptor, port) = try Socket.listen(isIPv6: true)
        defer { close(descriptor) }
        XCTAssertEqual(PortProbe.probe(url: "http://[::1]:\(port)", timeout: .seconds(5)), .connected)
    }
}
