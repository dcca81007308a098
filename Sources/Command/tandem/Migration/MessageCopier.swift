import TandemBroker
import TandemClient

/// Sends messages to a gateway. It keeps the order of each recipient's, and sends for several recipients at once.
struct MessageCopier: Sendable {
    /// Stores one request's messages, and returns their ids.
    typealias Store = @Sendable ([OutgoingMessage]) async throws(TandemError) -> [UInt64]

    let usesBatches: Bool
    let store: Store

    private static let batchMax: Int = 500
    private static let batchBytesMax: Int = 1 << 20
    private static let concurrency: Int = 8

    /// Returns the new id of each message, or nil if it has expired.
    func send(_ messages: [OutgoingMessage]) async throws -> [UInt64?] {
        let groups = Dictionary(grouping: messages.indices) { ExactText(messages[$0].recipient) }.values
        var ids = [UInt64?](repeating: nil, count: messages.count)
        try await withThrowingTaskGroup(of: [Int: UInt64].self) { tasks in
            for (number, group) in groups.enumerated() {
                if number >= Self.concurrency, let stored = try await tasks.next() {
                    for (index, id) in stored { ids[index] = id }
                }
                tasks.addTask { try await send(group, of: messages) }
            }
            for try await stored in tasks {
                for (index, id) in stored { ids[index] = id }
            }
        }
        return ids
    }

    private func send(_ indices: [Int], of messages: [OutgoingMessage]) async throws(TandemError) -> [Int: UInt64] {
        var ids: [Int: UInt64] = [:]
        var rest = indices[...]
        while !rest.isEmpty {
            var bytes = 0
            let fitting = rest.prefix(usesBatches ? Self.batchMax : 1).prefix { index in
                bytes += MigrationSize.dataBytes(of: messages[index])
                return bytes <= Self.batchBytesMax
            }
            let part = rest.prefix(max(fitting.count, 1))
            do throws(TandemError) {
                for (index, id) in zip(part, try await store(part.map { messages[$0] })) { ids[index] = id }
                rest = rest.dropFirst(part.count)
            } catch {
                // The rest of a batch in doubt may be stored already, and another request would have a new key.
                let isBatchInDoubt = error.code == .outcomeUnknown && part.count > 1
                guard !isBatchInDoubt, error.problem?.field == "expires", let position = error.problem?.position,
                    (1...part.count).contains(position)
                else { throw error }
                rest.remove(at: rest.startIndex + position - 1)
            }
        }
        return ids
    }
}

extension TandemClient {
    /// Longer than the interval at which a gateway measures its streams.
    private static let measurementPause: Duration = .seconds(3)

    /// Between two measurements, a gateway overestimates its use of space, so this retries a refusal once.
    func storeCopies(_ batch: [OutgoingMessage]) async throws(TandemError) -> [UInt64] {
        do throws(TandemError) {
            return try await storeOnce(batch)
        } catch {
            guard error.problem?.name == "disk-full", (try? await Task.sleep(for: Self.measurementPause)) != nil else {
                throw error
            }
            return try await storeOnce(batch)
        }
    }

    private func storeOnce(_ batch: [OutgoingMessage]) async throws(TandemError) -> [UInt64] {
        guard let deliver = batch[0].deliver else { return try await send(batch).map(\.id) }
        return try await schedule(batch, deliver: deliver).map(\.id)
    }
}
