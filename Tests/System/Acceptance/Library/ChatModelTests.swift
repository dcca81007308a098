import Foundation
import TandemClient
import TandemTesting
import XCTest

@testable import ChatExample

/// The model of docs/use/chat.md. Tests/Tools/phases/urlsession runs it through outages.
final class ChatModelTests: SystemTestCase {
    func testHistoryRoomsAndAnOutboxThatSurvivesARelaunch() async throws {
        try await withThrowawayCluster(nodes: 1) { cluster in
            try await Self.chat(client: cluster.client(), file: cluster.directory.appendingPathComponent("outbox"))
        }
    }

    func testTheListHasWhatArrivedBeforeTheLaunch() async throws {
        try await withThrowawayCluster(nodes: 1) { cluster in
            try await Self.list(client: cluster.client(), file: cluster.directory.appendingPathComponent("outbox"))
        }
    }

    func testOnlyTextsThatAreNotRetractedAreShown() async throws {
        try await withThrowawayCluster(nodes: 1) { cluster in
            try await Self.retract(client: cluster.client(), file: cluster.directory.appendingPathComponent("outbox"))
        }
    }

    private static func text(_ content: String, from sender: String = "user:bob", to recipient: String = "user:alice")
        -> OutgoingMessage
    {
        var message = OutgoingMessage(sender: sender, recipient: recipient, content: content)
        message.attributes = ["kind": "text"]
        return message
    }

    @MainActor private static func list(client: TandemClient, file: URL) async throws {
        _ = try await client.send((1...30).map { text("hello", from: "user:\($0)") })
        _ = try await client.send(["one", "two"].map { text($0, from: "user:carol") })
        let model = try ChatModel(client: client, user: "user:alice", outboxFile: file)
        let running = Task { try await model.run(rooms: []) }
        defer { running.cancel() }
        try await wait { model.isOnline }
        let first = try XCTUnwrap(model.conversations.first)
        XCTAssertEqual(first.name, "user:carol")
        XCTAssertEqual(first.unread, 2)
        XCTAssertEqual(model.preview(of: first), "two")
        XCTAssertTrue(model.hasMoreConversations)

        try model.send(" \n", to: "user:carol")
        XCTAssertEqual(model.outbox.count, 0)

        // A moderator deletes the latest text.
        try await model.loadOlder(in: "user:carol")
        try await model.loadOlder(in: "user:1")
        try await client.deleteMessage(id: first.latest.id)
        model.loadMoreConversations()
        model.visibleConversation = "user:carol"
        try await wait { model.conversations.map(\.unread) == [0] + Array(repeating: 1, count: 30) }
        XCTAssertFalse(model.hasMoreConversations)
        XCTAssertEqual(model.texts(in: "user:carol").map(\.content), ["one"])
        XCTAssertEqual(model.texts(in: "user:1").map(\.content), ["hello"])
    }

    @MainActor private static func retract(client: TandemClient, file: URL) async throws {
        let live = try ChatModel(client: client, user: "user:alice", outboxFile: file)
        let running = Task { try await live.run(rooms: []) }
        defer { running.cancel() }
        try await wait { live.isOnline }
        let own = try await client.send(text("own", from: "user:alice", to: "user:bob"))
        var expiring = text("expires")
        expiring.expires = .after(.seconds(3600))
        let kept = try await client.send(expiring)
        let lookalike = try await client.send(text(#"{"retract":\#(kept.id)}"#))
        let retracted = try await client.send(text("retracted"))
        _ = try await client.send(from: "user:bob", to: "user:alice", content: "no attribute")
        for content in [["edit": kept.id], ["retract": own.id], ["retract": retracted.id]] {
            try await client.send(from: "user:bob", to: "user:alice", value: content)
        }
        let signal = try OutgoingMessage(sender: "user:bob", recipient: "user:alice", value: ["signal": true])
        _ = try await client.send(Array(repeating: signal, count: 40))
        let last = try await client.send(text("last"))
        let expected = [own, kept, lookalike, last].map(\.id)
        try await wait { live.texts(in: "user:bob").map(\.id) == expected }
        XCTAssertNil(live.preview(of: ConversationSummary(name: "user:bob", latest: retracted)))

        let later = try ChatModel(client: client, user: "user:alice", outboxFile: file)
        let relaunched = Task { try await later.run(rooms: []) }
        defer { relaunched.cancel() }
        try await wait { later.isOnline }
        try await later.loadOlder(in: "user:bob")
        XCTAssertEqual(later.texts(in: "user:bob").map(\.id), expected)

        for _ in 1...2 { try await later.retract(own) }
        XCTAssertEqual(later.texts(in: "user:bob").first?.id, kept.id)
        try await wait { live.texts(in: "user:bob").first?.id == kept.id }
    }

    @MainActor private static func chat(client: TandemClient, file: URL) async throws {
        let old = (1...40).map { text("\($0)", to: "room:a") }
        _ = try await client.send(old)
        let earlier = try ChatModel(client: client, user: "user:alice", outboxFile: file)
        try earlier.send("stored", to: "user:bob")
        try earlier.send("refused", to: "")
        try earlier.send("unsent", to: "user:bob")
        // The app ended before it got this response.
        let key = earlier.outbox[0].id.uuidString
        var stored = OutgoingMessage(sender: "user:alice", recipient: "user:bob", content: "stored")
        stored.attributes = ["kind": "text", "key": key]
        _ = try await client.send(stored, idempotencyKey: key)

        let model = try ChatModel(client: client, user: "user:alice", outboxFile: file)
        let running = Task { try await model.run(rooms: ["room:a"]) }
        defer { running.cancel() }
        func texts(_ name: String) -> [String] { model.texts(in: name).map(\.content) }
        try await wait { model.outbox.count == 1 }
        XCTAssertEqual(model.outbox.map(\.text), ["refused"])
        XCTAssertNotNil(model.outbox.first?.refusal)
        _ = try await client.send(text("unseen", to: "room:other"))
        _ = try await client.send(text("reply"))
        try await wait { texts("user:bob").last == "reply" }
        try await model.loadOlder(in: "user:bob")
        XCTAssertEqual(texts("user:bob"), ["stored", "unsent", "reply"])

        try await model.loadOlder(in: "room:a")
        XCTAssertEqual(texts("room:a"), (11...40).map { "\($0)" })
        try model.send("41", to: "room:a")
        try await model.loadOlder(in: "room:a")
        try await wait { texts("room:a").last == "41" }
        XCTAssertEqual(texts("room:a"), (1...41).map { "\($0)" })
        try await wait { model.conversations.map(\.name) == ["room:a", "user:bob"] }

        running.cancel()
        try await running.value
        XCTAssertFalse(model.isOnline)
    }

    @MainActor private static func wait(line: UInt = #line, until condition: () -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while !condition(), ContinuousClock.now < deadline { try await Task.sleep(for: .milliseconds(10)) }
        XCTAssertTrue(condition(), line: line)
    }
}
