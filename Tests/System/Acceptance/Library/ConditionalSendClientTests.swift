import Foundation
import SocketTestSupport
import Synchronization
import TandemClient
import XCTest

/// `ifLast` in the Swift client and in `tandem send`.
final class ConditionalSendClientTests: CommandTestCase {
    private func draft(_ content: String) -> OutgoingMessage {
        OutgoingMessage(sender: "ann", recipient: party, content: content)
    }

    private func assertLastDiffers(is lastID: UInt64, line: UInt = #line, _ send: () async throws -> Void) async throws
    {
        do {
            try await send()
            XCTFail("the send succeeded", line: line)
        } catch let error as TandemError {
            XCTAssertEqual(error.code, .lastDiffers, error.message, line: line)
            XCTAssertEqual(error.problem?.lastId, lastID, line: line)
        }
    }

    func testASendOrBatchNeedsTheLastID() async throws {
        let client = TandemClient(urls: nodes.map(\.url))
        let batch = [draft("two"), draft("three")]
        try await assertLastDiffers(is: 0) { try await client.send(draft("early"), ifLast: 1) }
        let first = try await client.send(draft("one"), ifLast: 0, idempotencyKey: party)
        try await assertLastDiffers(is: first.id) { try await client.send(batch, ifLast: 0) }
        let rest = try await client.send(batch, ifLast: first.id)
        let retry = try await client.send(draft("one"), ifLast: 0, idempotencyKey: party)
        XCTAssertEqual(retry, first)
        let stored = try await client.messages(recipient: party).messages
        XCTAssertEqual(stored, [first] + rest)
    }

    func testARefusalIsCertainAfterALostAttempt() async throws {
        let first = try await TandemClient(urls: nodes.map(\.url)).send(draft("one"))
        let lostAttempts = Atomic(0)
        let silent = try TestServer { connection in
            if connection.readRequest()?.line.hasPrefix("POST") == true { lostAttempts.add(1, ordering: .relaxed) }
        }
        defer { silent.stop() }
        let client = TandemClient(urls: [silent.url] + nodes.map(\.url))
        try await assertLastDiffers(is: first.id) { try await client.send(draft("two"), ifLast: 0) }
        XCTAssertGreaterThan(lostAttempts.load(ordering: .relaxed), 0)
    }

    func testTheCommandExitsWith1AfterARefusal() throws {
        let first = try tandem("send", "--from", "ann", "--to", party, "--if-last", "0", "one")
        let id = first.output.trimmingCharacters(in: .newlines)
        let refused = try tandem("send", "--from", "bob", "--to", party, "--if-last", "0", "late")
        XCTAssertEqual(refused.status, 1, refused.errors)
        XCTAssertTrue(refused.errors.contains(" \(id)"), refused.errors)
        XCTAssertEqual(try tandem("send", "--from", "bob", "--to", party, "--if-last", id, "two").status, 0)
        let inherited = try tandem("send", "--from", "bob", "--to", party, "three", environment: ["TANDEM_IF_LAST": id])
        XCTAssertEqual(inherited.status, 0, inherited.errors)
        XCTAssertEqual(try contents(tandem("receive", "--to", party, "--json").output), ["one", "two", "three"])
    }

    func testTheCommandNeverDropsTheCondition() throws {
        for arguments in ["0", "0 -", "0 --json", "0 --deliver 1h text", "'' text", "none text"] {
            let result = try shell(#""$TANDEM" send --from ann --to "$PARTY" --if-last \#(arguments) <<<line"#)
            XCTAssertEqual(result.status, 2, "\(arguments): \(result.errors)")
            XCTAssertTrue(result.errors.contains("--if-last"), result.errors)
        }
        XCTAssertEqual(try tandem("receive", "--to", party).output, "")
    }
}
