import HTTPTypes
import TandemClient
import TandemTesting
import XCTest

/// Reads of a participant together with rooms, and the tokens of web pages.
final class RoomTests: SecuredClusterTestCase {
    /// Senders and recipients. The content of a message is its position here.
    private static let parties = [
        ("b", "a"), ("b", "room:1"), ("a", "room:1"), ("b", "c"), ("c", "room:2"), ("a", "b"), ("b", "room:3"),
        ("a", "a"), ("room:1", "c"), ("a", "room:3"),
    ]
    private static let manyRooms = (0..<100).map { "room:\(10_000_000 + $0)-0000-4000-8000-000000000000" }

    private func sendAll(_ client: TandemClient) async throws {
        for (position, (sender, recipient)) in Self.parties.enumerated() {
            _ = try await client.send(from: sender, to: recipient, content: "\(position)")
        }
    }

    private func pageToken(_ cluster: ThrowawayCluster, rooms: [String]) async throws -> String {
        let scopes = ["post:a", "sent:a", "read:a"] + rooms.map { "read:\($0)" }
        return try await cluster.token(
            for: "a",
            scopes: scopes,
            flags: ["--to-prefix=user:"] + rooms.map { "--to=\($0)" }
        )
    }

    private func bearer(_ token: String) -> [String: String] { ["Authorization": "Bearer \(token)"] }

    private func union(_ rooms: [String]) -> String { "participant=a" + rooms.map { "&recipient=\($0)" }.joined() }

    private func draft(from sender: String = "a", to recipient: String) -> String {
        #"{"sender":"\#(sender)","recipient":"\#(recipient)","content":"x"}"#
    }

    /// The contents of all pages.
    private func list(_ query: String, on api: API, token: String) async throws -> [String] {
        var contents: [String] = []
        var target = "/messages?limit=2&\(query)"
        while true {
            let page = try await api.expect(200, "GET \(target)", headers: bearer(token))
            contents += page.messages.items.map { "\($0.content)" }
            guard page.more.isTrue else { return contents }
            target = "\(page.next)"
        }
    }

    func testEveryNodeListsAndStreamsTheUnionOfAHundredRooms() async throws {
        let cluster = try await start(nodes: 2, witness: true)
        let rooms = ["room:1", "room:2"] + Self.manyRooms
        let token = try await pageToken(cluster, rooms: rooms)
        let prefixToken = try await cluster.token(for: "a", scopes: ["sent:a", "read:a", "read-prefix:room:"])
        let expected = ["0", "1", "2", "4", "5", "7", "9"]
        try await sendAll(cluster.client())
        for api in cluster.nodes.map(cluster.api) {
            let ascending = try await list(union(rooms), on: api, token: token)
            XCTAssertEqual(ascending, expected)
            let descending = try await list(union(rooms) + "&order=desc", on: api, token: token)
            XCTAssertEqual(descending, expected.reversed())
            let prefixed = try await list("participant=a&recipientPrefix=room:", on: api, token: prefixToken)
            XCTAssertEqual(prefixed, ["0", "1", "2", "4", "5", "6", "7", "9"])
        }
        var filter = ReadFilter(participants: ["a"])
        filter.recipients = rooms
        for (position, node) in cluster.nodes.enumerated() {
            let rounds = position + 2
            var contents: [String] = []
            let client = cluster.client(for: node, token: token)
            for try await message in client.follow(matching: filter) {
                contents.append(message.content)
                if contents.count == 1 { try await sendAll(cluster.client()) }
                if contents.count == rounds * expected.count { break }
            }
            XCTAssertEqual(contents, Array(repeatElement(expected, count: rounds).joined()))
        }
        for api in cluster.nodes.map(cluster.api) {
            let next = try await api.expect(200, "GET /messages?\(union(rooms))&after=latest", headers: bearer(token))
                .next
            let (target, headers) = ("GET \(next)&wait=20s", bearer(token))
            let poll = Task {
                try await api.expect(200, target, headers: headers).messages.items.map { "\($0.sender)" }
            }
            try await api.expect(201, "POST /messages", draft(to: rooms[50]), headers: headers)
            let senders = try await poll.value
            XCTAssertEqual(senders, ["a"])
        }
        let secret = try XCTUnwrap(cluster.secretFile)
        try shell("tandem receive --secret \(secret) --participant d --to room:2 --last 1", says: "c → room:2: 4")
    }

    func testAUnionNeedsTheScopesOfEachPart() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        let member = try await pageToken(cluster, rooms: ["room:1"])
        let withoutSent = try await cluster.token(for: "a", scopes: ["read:a", "read:room:1"])
        let refused = [
            (member, union(["room:1", "room:2"])), (member, union(["b"])), (withoutSent, union(["room:1"])),
            (member, "participant=a&recipientPrefix=room:1"), (member, "participant=b&recipient=room:1"),
        ]
        for (token, filter) in refused {
            for form in ["order=desc", "wait=1s", "follow=true"] {
                try await api.expect(403, "GET /messages?\(filter)&\(form)", headers: bearer(token))
            }
        }
        for rest in ["participant=b", "sender=b", "recipientPrefix=room:"] {
            try await api.expect(422, "GET /messages?\(union(["room:1"]))&\(rest)", headers: bearer(member))
        }
    }

    /// The library closes the connection if the request's head and the response's headers overflow its buffer.
    func testTheLargestTokenAndFilterGetAResponse() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        let rooms = Self.manyRooms + Self.manyRooms.prefix(12).map { "\($0)x" }
        var headers = bearer(try await pageToken(cluster, rooms: rooms))
        // Each header takes 64 more bytes of the buffer.
        for number in 0..<90 { headers["X-\(number)"] = "a" }
        var linked: Set<Bool> = []
        for count in stride(from: 70, through: rooms.count, by: 2) {
            let target = "/messages?\(union(Array(rooms.prefix(count))))"
            headers["Accept"] = "application/json"
            let page = try await api.send(.get, target, headers: headers, body: [])
            XCTAssertNotNil(try page.object()["next"], page.text)
            headers["Accept"] = "application/x-ndjson"
            let lines = try await api.send(.get, target, headers: headers, body: [])
            XCTAssertEqual(lines.status, lines.header("Link") == nil ? 431 : 200, lines.text)
            linked.insert(lines.header("Link") != nil)
        }
        XCTAssertEqual(linked, [false, true])
    }

    func testAPageWritesOnlyToItsRecipientsAndCannotTakeTheNameOfARecurringMessage() async throws {
        let cluster = try await start(nodes: 1)
        let api = cluster.api(of: "a")
        let page = bearer(try await pageToken(cluster, rooms: ["room:1"]))
        for (recipient, status) in ["user:b": 201, "room:1": 201, "room:10": 403, "user": 403, "jobs": 403] {
            try await api.expect(status, "POST /messages", draft(to: recipient), headers: page)
        }
        let foreign = try await api.expect(403, "POST /messages", draft(from: "b", to: "user:b"), headers: page)
        XCTAssertEqual("\(foreign.scope)", "send:b")
        let sent = try await api.expect(201, "POST /messages", draft(to: "user:b"), headers: page)
        try await api.expect(204, "DELETE /messages/\(sent.id)", headers: page)
        try await api.expect(200, "DELETE /scheduled?sender=a", headers: page)

        let recurring = #"{"every":"1h","message":\#(draft(to: "user:b"))}"#
        let refusal = try await api.expect(403, "PUT /recurring/digest", recurring, headers: page)
        XCTAssertTrue("\(refusal.detail)".contains("from your server"), "\(refusal.detail)")
        let backend = bearer(try await cluster.token(for: "backend", scopes: ["send:a"]))
        try await api.expect(201, "PUT /recurring/digest", recurring, headers: backend)
        try await api.expect(404, "PATCH /recurring/digest", #"{"paused":true}"#, headers: page)
        try await api.expect(404, "POST /recurring/digest/run", headers: page)
        try await api.expect(404, "DELETE /recurring/digest", headers: page)
        try await api.expect(204, "DELETE /recurring/digest", headers: backend)
    }
}
