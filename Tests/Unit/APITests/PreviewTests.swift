import APITestSupport
import HTTPTypes
import TandemBroker
import TandemConsumers
import XCTest

/// The `preview` parameter of the lists of messages.
final class PreviewTests: APITestCase {
    func testPreviewEndsAtAWholeScalarAndStatesTheSize() async throws {
        for content in ["abcd", "abcé"] { replica.store(content) }
        for accept in ["application/json", "application/x-ndjson"] {
            let reply = try await ask(.get, "/messages?preview=4", [.accept: accept])
            XCTAssertTrue(reply.text.contains(#""content":"abcd","#), reply.text)
            XCTAssertTrue(reply.text.contains(#""content":"abc","#), reply.text)
            XCTAssertEqual(reply.text.matches(of: /"contentBytes":\d+/).map { $0.output }, [#""contentBytes":5"#])
            XCTAssertTrue((reply.header("Link") ?? reply.text).contains("preview=4"))
        }
    }

    func testPreviewOfJSONIsAStringAndKeepsTheOtherFields() async throws {
        let body = #"{"sender":"alice","recipient":"bob","content":{"photo":17},"attributes":{"k":"v"}}"#
        _ = try await ask(.post, "/messages", Self.json, body)
        var draft = Draft(sender: "alice", recipient: "bob", content: #"{"photo":17}"#)
        draft.isJSON = true
        draft.attributes = ["k": "v"]
        let schedule = Schedule(draft, due: replica.time)
        replica.update { state in
            state.consumers.apply(.create("jobs", ConsumerSettings()))
            state.consumers.addDeadLetter(1, to: "jobs")
            state.consumers.apply(.schedule(schedule))
        }
        for target in ["/messages?content=json&", "/consumers/jobs/open?", "/scheduled?"] {
            let text = try await ask(.get, target + "preview=4").text
            for part in [#""content":"{\"ph""#, #""attributes":{"k":"v"}"#, #""contentBytes":12"#] {
                XCTAssertTrue(text.contains(part), text)
            }
        }
    }

    func testInvalidPreviewIsRejected() async throws {
        try assertProblem(await ask(.get, "/messages?preview=0"), 400, "invalid-parameter")
        let stream = try await ask(.get, "/messages?preview=9&follow=true")
        XCTAssertTrue(stream.text.contains("preview can't be used with a stream"), stream.text)
    }
}
