import HTTPTypes
package import Messaging

extension TandemClient {
    /// The name whose messages are deleted.
    package enum Party: Sendable {
        /// The messages from and to this name.
        case participant(String)
        case recipient(String)

        package var name: String {
            switch self {
            case .participant(let name), .recipient(let name): name
            }
        }

        package var includesSent: Bool { if case .participant = self { true } else { false } }

        fileprivate func call(_ method: HTTPRequest.Method) -> Call {
            var call = Call(method, "/messages", isWrite: method != .get)
            call.query(includesSent ? "participant" : "recipient", name)
            return call
        }
    }

    /// Deletes all stored messages of a name, one page at a time. After an error, calling it again is safe.
    ///
    /// - Parameter progress: gets the count of each page, and the end of the last lease if any of its jobs was running.
    /// - Returns: The index through which a node must erase, so that it has none of the messages.
    package func deleteMessages(of party: Party, progress: (Int, _ leasedUntil: Timestamp?) -> Void)
        async throws(TandemError) -> UInt64
    {
        struct Page: Decodable {
            let count: Int
            let index: UInt64
            let leasedUntil: Timestamp?
            let next: String
            let more: Bool
        }
        var call = party.call(.delete)
        while true {
            call.isIdempotent = true
            let page: Page = try await result(of: call)
            progress(page.count, page.leasedUntil)
            guard page.more else { return page.index }
            // Take only the query from the link, so that it can't redirect the deletion.
            call = Call(.delete, "/messages" + page.next.drop { $0 != "?" }, isWrite: true)
        }
    }

    /// Counts the messages of a name that a reader gets.
    package func countMessages(of party: Party) async throws -> Int {
        struct Item: Decodable, Sendable {}
        var call = party.call(.get)
        call.query("limit", 1000)
        call.query("preview", 1)
        call.query("skip_gaps", true)
        let messages: AsyncThrowingStream<Item, any Error> = items(call)
        return try await messages.reduce(0) { count, _ in count + 1 }
    }
}
