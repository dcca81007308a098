import HTTPTypes
import TandemCoding
import TandemHTTPTransport

/// A response that has one array, and possibly a link to the next page.
struct Listing<Item: Decodable & Sendable>: Decodable, Sendable {
    let items: [Item]
    /// The request for the next page, if there is one.
    let next: Call?
    /// The ID up to which a consumer may have lost unread messages.
    var gap: UInt64?
    /// The dead letters that a search by reason could not check.
    var withoutReason: Int?

    private struct Gap: Decodable {
        let through: UInt64
    }

    private enum CodingKeys: CodingKey {
        case consumers, deliveries, hooks, messages, open, recurring, rules, scheduled, next, more, gap, withoutReason
    }

    init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        let itemsKey = values.allKeys.first { ![.next, .more, .gap, .withoutReason].contains($0) }
        items = try values.decode([Item].self, forKey: itemsKey ?? .messages)
        gap = try values.decodeIfPresent(Gap.self, forKey: .gap)?.through
        withoutReason = try values.decodeIfPresent(Int.self, forKey: .withoutReason)
        guard try values.decodeIfPresent(Bool.self, forKey: .more) == true else {
            next = nil
            return
        }
        let link = try values.decode(String.self, forKey: .next)
        // Require a path. The link is appended to a node's URL, so anything else could change the host.
        guard link.hasPrefix("/") else {
            throw DecodingError.dataCorruptedError(forKey: .next, in: values, debugDescription: "expected a path")
        }
        next = Call(.get, link, isWrite: false)
    }
}

extension TandemClient {
    /// Returns the first page that has items, or the last page.
    func listing<Item>(_ first: Call) async throws(TandemError) -> Listing<Item> {
        var call = first
        var gap: UInt64?
        while true {
            var page: Listing<Item> = try await resultWithMessages(of: call)
            gap = page.gap ?? gap
            page.gap = gap
            guard page.items.isEmpty, var next = page.next else { return page }
            guard next.target != call.target else {
                throw TandemError(.unavailable, "GET \(call.target): the node is rebuilding its index; retry later")
            }
            next.wait = call.wait
            call = next
        }
    }

    /// Decodes a response in which the content of messages may be embedded JSON.
    func resultWithMessages<Value: Decodable>(of call: Call) async throws(TandemError) -> Value {
        var response = try await perform(call)
        // Ignore errors here, because `decode` reports a malformed body.
        response.body = (try? Self.quotingContent(in: response.body)) ?? response.body
        return try Self.decode(Value.self, from: response, of: call)
    }

    /// The items of all pages, which are fetched on demand.
    func items<Item: Decodable & Sendable>(
        _ call: Call,
        onLastPage: @escaping @Sendable (Listing<Item>) -> Void = { _ in }
    ) -> AsyncThrowingStream<Item, any Error> {
        let pager = Pager<Item>(call, onLastPage: onLastPage)
        return AsyncThrowingStream(serializing: { try await pager.next(using: self) })
    }

    /// Turns each item's embedded `message.content` into a string. `JSONDecoder` can't return a value's source text,
    /// and encoding it again would reorder keys and round numbers.
    private static func quotingContent(in body: [UInt8]) throws(JSONSyntaxError) -> [UInt8] {
        var result = [UInt8]()
        var copied = 0
        func visit(_ scanner: inout JSONScanner, name: String, parent: String) throws(JSONSyntaxError) {
            let start = scanner.rest.startIndex
            let first = scanner.rest.first { !$0.isJSONWhitespace }
            if parent == "message", name == "content", first != UInt8(ascii: "\"") {
                _ = try scanner.value()
                result += body[copied..<start]
                copied = scanner.rest.startIndex
                result.append(json: String(decoding: body[start..<copied], as: UTF8.self))
            } else if first == UInt8(ascii: "{") {
                try scanner.object { scanner, key throws(JSONSyntaxError) in
                    try visit(&scanner, name: key, parent: name)
                }
            } else if first == UInt8(ascii: "[") {
                try scanner.array { scanner throws(JSONSyntaxError) in try visit(&scanner, name: "", parent: name) }
            } else {
                _ = try scanner.value()
            }
        }
        var scanner = JSONScanner(body)
        try visit(&scanner, name: "", parent: "")
        return result + body[copied...]
    }
}

private actor Pager<Item: Decodable & Sendable> {
    private var call: Call?
    private var items: ArraySlice<Item> = []
    private let onLastPage: @Sendable (Listing<Item>) -> Void

    init(_ call: Call, onLastPage: @escaping @Sendable (Listing<Item>) -> Void) {
        self.call = call
        self.onLastPage = onLastPage
    }

    func next(using client: TandemClient) async throws -> Item? {
        if items.isEmpty, let current = call {
            let page: Listing<Item> = try await client.listing(current)
            items = page.items[...]
            call = page.next
            if call == nil { onLastPage(page) }
        }
        return items.popFirst()
    }
}
