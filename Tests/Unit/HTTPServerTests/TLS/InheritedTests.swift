import TandemHTTPServer
import XCTest

// These suites run a second time through TLS, which must not change what clients and handlers observe.
// Test discovery finds inherited tests only in a class that also declares one.

final class FullBufferOverTLSTests: FullBufferTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class LifecycleOverTLSTests: LifecycleTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class LimitOverTLSTests: LimitTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }

    override func assertIsTurnedAway(by server: ServerUnderTest) throws {
        XCTAssertEqual(try RawClient(port: server.port).rest(), "", "a TLS client cannot read a plain response")
    }
}

final class MemoryOverTLSTests: MemoryTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class RequestOverTLSTests: RequestTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class ResponseOverTLSTests: ResponseTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class StreamOverTLSTests: StreamTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class StrictnessOverTLSTests: StrictnessTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class TimeoutOverTLSTests: TimeoutTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

final class AdmissionOverTLSTests: AdmissionTests, OverTLS {
    func testSuiteUsesTLS() throws { try assertUsesTLS() }
}

extension OverTLS where Self: XCTestCase {
    fileprivate func assertUsesTLS() throws {
        let client = try ServerUnderTest(self) { $0.respond(.text("\($0.request.transport)")) }.connect()
        try client.send("GET / HTTP/1.1\r\nHost: h\r\n\r\n")
        XCTAssertEqual(try client.reply().body, "tls")
    }
}
