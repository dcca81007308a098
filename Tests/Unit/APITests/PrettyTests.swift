import APITestSupport
import HTTPTypes
import TandemHTTPServer
import XCTest

@testable import TandemSharedAPI

/// `?pretty` on messages.
final class PrettyTests: APITestCase {
    func testIndenterKeepsValuesAndLeavesDeepOnesOnOneLine() {
        let json = #"{"a":"\\","b\",":[ ], "c":[[{"é: [":{"e":[1e999,{}]}}],1.0]}"#
        let expected = #"""
            {
              "a" : "\\",
              "b\"," : [],
              "c" : [
                [
                  {
                    "é: [" : {"e":[1e999,{}]}
                  }
                ],
                1.0
              ]
            }

            """#
        XCTAssertEqual(String(decoding: JSONIndenter.indent(Array(json.utf8)), as: UTF8.self), expected)
    }

    func testLargeBodyHoldsMemoryOrStaysCompact() throws {
        let memory = configuration.server.memory
        replica.store(String(repeating: "x", count: 100_000))
        let first = try XCTUnwrap(exchange(.get, "/messages?pretty").response)
        XCTAssertTrue(first.body.starts(with: "{\n".utf8))
        XCTAssertEqual(memory.usedBytes(for: .responses), first.body.count)

        // Leave space for the compact body, but not for its copy.
        var others: [MemoryReservation] = []
        while let reservation = memory.reserve(50_000, for: .responses) { others.append(reservation) }
        others.removeLast(2)
        others.last?.correct(to: 25_000)
        let second = try withExtendedLifetime((first, others)) { try exchange(.get, "/messages?pretty").response }
        XCTAssertEqual(second?.body.starts(with: #"{"messages":[{"#.utf8), true)
    }
}
