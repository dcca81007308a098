/// Bounds the connections of callers that wait.
///
/// A long poll bypasses the connection limit, so that it delays no other request. Callers beyond the limit of long
/// polls make short ones instead. If they only queued, a few long waits would hide all other callers' results.
struct LongPolls: Sendable {
    fileprivate static let shortPollInterval = Duration.seconds(1)

    fileprivate let long = Slots(64)
    /// Short polls use the ordinary connections, and must leave most of them free.
    fileprivate let short = Slots(8)
}

extension TandemClient {
    typealias Fetch<Value> = (Call) async throws(TandemError) -> Value

    /// Makes a call that the node may hold for up to `wait`.
    ///
    /// - Parameter isFinal: whether the caller would not have waited for another value.
    func longPoll<Value>(
        _ call: Call,
        wait: Duration,
        isFinal: (Value) -> Bool,
        fetch: Fetch<Value>
    ) async throws(TandemError) -> Value {
        guard wait > .zero else { return try await fetch(call) }
        let polls = call.namesWorker ? leasePolls : readPolls
        let deadline = ContinuousClock.now + min(wait, Call.waitMax)
        var hasSlot = polls.long.acquireIfFree()
        while !hasSlot {
            let value = try await shortPoll(call, in: polls.short, fetch: fetch)
            let remaining = deadline - .now
            if isFinal(value) || remaining <= .zero { return value }
            hasSlot = await polls.long.acquire(within: min(remaining, LongPolls.shortPollInterval))
        }
        defer { polls.long.release() }
        var call = call
        call.query(wait: deadline - .now)
        return try await fetch(call)
    }

    /// Returns the first items of a listing. If there are none, waits for up to `wait`.
    func firstItems<Item: Decodable & Sendable>(_ call: Call, wait: Duration) async throws(TandemError) -> [Item] {
        try await firstPage(call, wait: wait).items
    }

    func firstPage<Item>(_ call: Call, wait: Duration) async throws(TandemError) -> Listing<Item> {
        let fetch: Fetch<Listing<Item>> = { call throws(TandemError) in try await self.listing(call) }
        return try await longPoll(call, wait: wait, isFinal: { !$0.items.isEmpty }, fetch: fetch)
    }

    private func shortPoll<Value>(_ call: Call, in slots: Slots, fetch: Fetch<Value>) async throws(TandemError) -> Value
    {
        guard await slots.acquire(within: configuration.timeout) else {
            if Task.isCancelled { throw TandemError(.cancelled, "the task was cancelled while waiting to poll") }
            throw TandemError(.unavailable, "too many callers of this client are waiting; retry later")
        }
        defer { slots.release() }
        return try await fetch(call)
    }
}
