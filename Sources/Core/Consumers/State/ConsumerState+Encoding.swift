import TandemBroker
import TandemCoding
import TandemCollections

extension ConsumerState {
    /// The oldest encoding version that can hold this state, so that a snapshot before the raise fits its format.
    private var version: UInt8 {
        guard removed.isEmpty else { return 6 }
        guard table.periods.isEmpty, history.hidden.byConsumer.isEmpty else { return 5 }
        guard history.isEmpty else { return 4 }
        guard departures.isEmpty, receivers.formers.isEmpty else { return 3 }
        guard recurring.isEmpty, hooks.isEmpty, lanes.isEmpty else { return 2 }
        guard sentKeys.byConsumer.isEmpty, moveTasks.byConsumer.isEmpty else { return 2 }
        return moved.isEmpty && schedules.logged.isEmpty && open.allSatisfy { $0.value.packed.isEmpty } ? 1 : 2
    }

    /// A version byte and five lists: consumers, monitored consumers, open messages, schedules and deleted ids.
    /// Version 2 adds moved messages, packed messages, logged schedules, lanes, recurring messages, hooks, sent keys
    /// and move tasks. Version 3 adds totals and former filters, version 4 the history, version 5 the periods and
    /// the hidden replays, and version 6 the removed queues. Equal states have equal bytes.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }

    package func encode(into bytes: inout [UInt8]) {
        bytes.reserveCapacity(bytes.count + encodedSize)
        bytes.append(version)
        table.encode(into: &bytes)
        bytes.append(list: monitored) {
            $0.append(name: $1.key)
            $0.append(littleEndian: keepHolds[$1.key] ?? 0)
        }
        bytes.append(byName: open) { $0.append(list: $1.detailed) { $0.append(open: $1.value) } }
        bytes.append(list: schedules.inline) {
            $0.append(littleEndian: $1.key)
            $0.append(schedule: $1.value)
        }
        bytes.append(ids: deleted.ids())
        guard version >= 2 else { return }
        bytes.append(byName: moved) { $0.append(ids: $1) }
        bytes.append(list: open.filter { !$0.value.packed.isEmpty }) {
            $0.append(name: $1.key)
            $1.value.packed.encode(into: &$0)
        }
        schedules.logged.encode(into: &bytes)
        bytes.append(byName: lanes) {
            $0.append(littleEndian: $1.frontier)
            $0.append(cursors: $1.byPosition.lazy.map { $0.key })
        }
        bytes.append(list: recurring.all()) { $0.append(recurring: $1) }
        bytes.append(list: hooks.all()) { $0.append(hook: $1) }
        sentKeys.encode(into: &bytes)
        moveTasks.encode(into: &bytes)
        guard version >= 3 else { return }
        bytes.append(byName: departures) { $0.append(departures: $1) }
        bytes.append(list: receivers.formers) { $0.append(former: $1.value) }
        if version >= 4 { history.encode(into: &bytes) }
        guard version >= 5 else { return }
        bytes.append(byName: table.periods) { $0.append(periods: $1) }
        bytes.append(byName: history.hidden.byConsumer) { $0.append(ids: $1) }
        if version >= 6 { bytes.append(list: removed.byStamp) { $0.append(removed: $1.value) } }
    }
}

extension ConsumerState: Equatable {
    package static func == (left: Self, right: Self) -> Bool {
        left.encodedSize == right.encodedSize && left.encoded == right.encoded
    }
}
