import TandemClient
import TandemTesting
import XCTest

final class FailedSendTests: FailingCallTestCase {
    /// Sends each piece of a body as one TLS record. There are enough that the node can't relay them in one call.
    private static let sender = """
        import http.client, ssl, sys
        url, authorities, token, framing, middle = sys.argv[1:]
        padding = [b"x" * 1000] * 50
        pieces = padding + [middle.encode()] + padding
        headers = {"Authorization": "Bearer " + token, "Content-Type": "text/plain"}
        if framing == "length":
            headers["Content-Length"] = sum(map(len, pieces))
            # These bytes would fill a gap, as those of a pipelined request do.
            pieces += padding if middle == "dropped" else []
        context = ssl.create_default_context(cafile=authorities)
        connection = http.client.HTTPSConnection(url.split("/")[2], context=context, timeout=60)
        try:
            connection.request("POST", "/messages?sender=x&recipient=y", pieces, headers)
            print(connection.getresponse().status)
        except (ConnectionError, ssl.SSLError):
            print("disconnected")
        """

    func testABodyThatLosesBytesInTheTLSTunnelIsNotStored() async throws {
        let cluster = try await startCluster(nodes: 1, secured: true, places: places)
        let token = try await cluster.token(for: "x", scopes: ["admin"])
        let command = ["python3", "-c", Self.sender, cluster.urls[0], try XCTUnwrap(cluster.authoritiesFile), token]
        try startFailing(.send, matching: "dropped")
        for framing in ["chunked", "length"] {
            for (middle, expected) in [("dropped", "disconnected\n"), ("kept", "201\n")] {
                let result = try Shell.result(of: command + [framing, middle])
                XCTAssertEqual(result.output, expected, "\(framing): \(result.errors)")
            }
        }
        let stored = try await cluster.client().messages(recipient: "y").messages
        XCTAssertEqual(stored.map(\.content.utf8.count), [100_004, 100_004])
    }
}
