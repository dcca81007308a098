package import Messaging

extension ConsumerSnapshot {
    /// False if no message was stored after the consumer's position.
    package func mayHaveUnread(_ consumer: Consumer) -> Bool { state.unreadAfter(consumer) < log.lastMessage }

    /// The consumer's unread messages are those after the frontier, and those between it and the cursor of their lane.
    ///
    /// - Returns: the cursors with the oldest first. Takes time in proportion to their number.
    package func lanes(of consumer: Consumer) -> (frontier: UInt64, cursors: [LaneCursor]) {
        let floor = state.unreadAfter(consumer)
        let cursors = state.lanes[consumer.name]?.byPosition.map {
            LaneCursor(lane: $0.key.lane, after: max($0.key.after, floor))
        }
        return (max(state.frontier(of: consumer), floor), cursors ?? [])
    }

    /// The groups that have leased or waiting messages. The empty name stands for the messages without a group.
    package func activeGroups(of consumer: Consumer) -> [(group: ExactText, leased: Int, waiting: Int)] {
        guard let open = state.open[consumer.name] else { return [] }
        let ungrouped: (key: ExactText, value: GroupActivity) = ("", open.activity(of: ""))
        let all: [(key: ExactText, value: GroupActivity)] = [ungrouped] + open.groups
        return all.filter { !$0.value.isEmpty }.map { ($0.key, $0.value.leased, $0.value.waiting.count) }
    }

    /// When the first of the consumer's waiting messages is or was due. Visits all of its open messages.
    package func earliestRetry(of consumer: Consumer) -> Timestamp? {
        guard consumer.counts.waiting > 0, let open = state.open[consumer.name] else { return nil }
        let retry = open.detailed.lazy.filter { $0.value.state == .waiting }.map { $0.value.until }.min()
        return lesser(retry, open.packed.redriven.isEmpty ? nil : open.packed.redrivenAt)
    }
}

extension ConsumerState {
    package enum Part: Sendable { case consumers, openMessages, schedules, deletions }

    /// The part of the state that uses the most space. Takes constant time.
    package var largestPart: (part: Part, bytes: Int) {
        let parts: [(part: Part, bytes: Int)] = [
            (.consumers, table.encodedSizeMax + hooks.entryBytes),
            (.schedules, schedules.encodedSize + recurring.encodedSize), (.deletions, 8 * deleted.count),
        ]
        let rest = encodedSize - parts.reduce(0) { $0 + $1.bytes }
        return parts.reduce((part: Part.openMessages, bytes: rest)) { $1.bytes > $0.bytes ? $1 : $0 }
    }
}

/// Finds the consumers with `keep` that have not handled a message.
package struct KeepingConsumers {
    private let state: ConsumerState

    package init(_ state: ConsumerState) { self.state = state }

    /// Whether any `keep` consumer receives the message.
    package func receive(_ envelope: Envelope) -> Bool {
        var isReceived = false
        state.keepingByFilter.forEach(matching: envelope) { _ in isReceived = true }
        return isReceived
    }

    /// The consumers for which the message is unread or open. The caller checks whether it has expired.
    package func awaiting(_ id: UInt64, _ envelope: Envelope) -> [ExactText] {
        guard !state.deleted.contains(id) else { return [] }
        var names: [ExactText] = []
        state.keepingByFilter.forEach(matching: envelope) { name in
            let isUnread = id > state.unreadAfter(name, at: state.table.position(of: name), in: envelope.lane)
            if isUnread || state.open[name]?[id] != nil { names.append(name) }
        }
        return names
    }
}
