import XCTest

/// Incoming webhooks on real nodes.
final class HookRouteTests: CommandTestCase {
    func testBodyThatTheHTTPServerRefusesCountsAsRejected() async throws {
        try await node.expect(201, "PUT /hooks/\(party)", #"{"recipient":"a","provider":"github","secrets":["a"]}"#)
        // The announced length is enough. Each node counts its own refusals, and the command shows the primary's.
        let result = try shell(
            #"""
            set -euo pipefail
            for url in \#(nodes.map(\.url).joined(separator: " ")); do
                curl -s -m 30 -o /dev/null -w '%{http_code}\n' "$url/hooks/$PARTY?a=b" -d x \
                    -H 'Content-Length: 999999999' -H 'Expect: 100-continue'
            done | sort -u
            "$TANDEM" hook show $PARTY --json | grep -o '"rejected":[0-9]*\|Raise --max-message' | LC_ALL=C sort
            "$TANDEM" hook remove $PARTY
            """#
        )
        XCTAssertEqual(result.output, "413\n\"rejected\":1\nRaise --max-message\n", result.errors)
    }
}
