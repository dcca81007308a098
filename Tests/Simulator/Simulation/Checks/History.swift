package import TandemBroker
import TandemRaft

/// All client operations and their outcomes, in chronological order.
package struct History: Hashable, Sendable {
    package private(set) var operations: [ClientOperation] = []
    /// A logical clock that orders invocations and responses as an outside observer sees them.
    private var moment = 0

    package init() {}

    package mutating func begin(_ kind: ClientOperation.Kind, client: Int, condition: LastMessageCondition? = nil)
        -> Int
    {
        moment += 1
        operations.append(ClientOperation(client: client, kind: kind, condition: condition, begun: moment))
        return operations.count - 1
    }

    /// - Parameter line: the timeline of the responding node.
    package mutating func end(_ operation: Int, _ outcome: ClientOperation.Outcome, line: Int = 0) {
        precondition(operations[operation].ended == nil, "operation \(operation) ended before")
        moment += 1
        operations[operation].ended = moment
        operations[operation].outcome = outcome
        operations[operation].line = line
    }

    /// The part of the history that can be checked against one timeline's log. A message acknowledged in another
    /// timeline must be present if it precedes the fork, and may be absent otherwise.
    ///
    /// - Parameter shared: for each timeline, the last index that it shares with this one.
    /// - Parameter isRefused: for each timeline, whether messages that it rejected must be absent from this one.
    func judged(by line: Int, shared: [UInt64], isRefused: [Bool]) -> History {
        var judged = self
        for number in operations.indices where operations[number].line != line {
            let other = operations[number].line
            let isKnown =
                switch operations[number].outcome {
                case .acknowledged(let ids, _): ids.upperBound <= shared[other]
                case .notAccepted: isRefused[other]
                case .read, .lastDiffers, .unknown: false
                }
            if !isKnown { judged.operations[number].outcome = .unknown }
        }
        return judged
    }
}

/// One operation of a client.
package struct ClientOperation: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// Sends this many messages as one batch.
        case send(count: Int)
        /// A read that must see everything acknowledged before it.
        case linearizableRead
        /// A read that may see any prefix of the log, as long as the prefix includes this id.
        case prefixRead(least: UInt64)
    }

    package enum Outcome: Hashable, Sendable {
        case acknowledged(ids: ClosedRange<UInt64>, stamps: [HybridTimestamp])
        /// Nothing was stored.
        case notAccepted
        /// Nothing was stored, because the recipient's last message has this ID.
        case lastDiffers(lastID: UInt64)
        case read(RecordedRead)
        /// The message may have been stored.
        case unknown
    }

    package var client: Int
    package var kind: Kind
    /// Set for a conditional send.
    package var condition: LastMessageCondition?
    package var begun: Int
    package var ended: Int?
    package var outcome = Outcome.unknown
    /// The timeline of the responding node. Nodes in different epochs may have different logs.
    package var line = 0
}

/// The result of a read: every message with `after < id ≤ through`.
package struct RecordedRead: Hashable, Sendable {
    package var after: UInt64
    package var through: UInt64
    package var messages: [RecordedMessage]
}

/// A message in the log, with the operation that sent it and its position in the batch.
package struct RecordedMessage: Hashable, Sendable {
    package var id: UInt64
    package var operation: Int
    package var place: Int
    package var stamp: HybridTimestamp

}

extension RecordedMessage {
    /// Nil if the entry is not a message of a simulated client.
    init?(_ entry: Entry) {
        guard entry.kind == .command, case .message(let draft, let hlc)? = try? Command(payload: entry.payload),
            draft.recipient != ConsumerHistory.deadRecipient, let name = Self.parse(draft.content)
        else { return nil }
        self.init(id: entry.index.rawValue, operation: name.operation, place: name.place, stamp: hlc)
    }

    /// Builds content that identifies the message, padded to `bytes`.
    static func content(operation: Int, place: Int, bytes: Int) -> String {
        let name = "\(operation)/\(place)/"
        return name + String(repeating: "x", count: max(0, bytes - name.utf8.count))
    }

    private static func parse(_ content: String) -> (operation: Int, place: Int)? {
        let parts = content.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, let operation = Int(parts[0]), let place = Int(parts[1]) else { return nil }
        return (operation, place)
    }
}
