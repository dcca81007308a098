package import TandemBroker
import TandemCollections

extension ConsumerSnapshot {
    /// False if no message was stored after the consumer's position.
    package func mayHaveUnread(_ consumer: Consumer) -> Bool { state.unreadAfter(consumer) < log.lastMessage }

    /// The consumer's unread messages are those after the frontier, and those between it and the cursor of their lane.
    ///
    /// - Returns: the cursors with the oldest first. Takes time in proportion to their number.
    package func lanes(of consumer: Consumer) -> (frontier: UInt64, cursors: [LaneCursor]) {
        let watermark = state.unreadAfter(consumer)
        let cursors = state.lanes[consumer.name]?.byPosition.map {
            LaneCursor(lane: $0.key.lane, after: max($0.key.after, watermark))
        }
        return (max(state.frontier(of: consumer), watermark), cursors ?? [])
    }

    /// The groups that have leased or waiting messages. The empty name stands for the messages without a group.
    package func activeGroups(of consumer: Consumer) -> [(group: ExactText, leased: Int, waiting: Int)] {
        guard var open = state.open[consumer.name] else { return [] }
        open.trackGroups(true)
        let ungrouped: (key: ExactText, value: GroupActivity) = ("", open.activity(of: ""))
        let all: [(key: ExactText, value: GroupActivity)] = [ungrouped] + open.groups
        return all.filter { !$0.value.isEmpty }.map { ($0.key, $0.value.leased, $0.value.waiting.count) }
    }

    /// The stored totals. They lack the unread messages that have expired, but are still stored.
    package func departures(of name: ExactText) -> Departures { state.departures[name] ?? Departures() }

    /// The consumers that have any total, in byte order.
    package var withDepartures: [ExactText] { state.departures.map { $0.key } }

    /// The number of dead letters that are packed, and have therefore lost their reason.
    package func deadWithoutReason(of name: ExactText) -> Int { state.open[name]?.packed.dead.count ?? 0 }

    /// The consumers whose open messages may not match their current filter.
    package var withFormerFilters: Set<ExactText> { Set(state.receivers.formers.map { $0.value.consumer }) }

    /// The consumers whose filters include a recipient, starting with those that have `keep`.
    package func consumers(receiving recipient: ExactText, limit: Int = 1000) -> [Consumer] {
        let mailbox = state.table[recipient]?.isMailbox == true ? [recipient] : []
        let withKeep = state.receivers.withKeep.values(including: recipient).sorted()
        let others = state.receivers.others.values(including: recipient).sorted()
        return (withKeep + mailbox + others).prefix(limit).compactMap { self[$0] }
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
