import TandemBroker
package import TandemCoding
import TandemCollections

/// The replicated state of consumers, scheduled messages and deletions. It depends only on the records and retention
/// directives in the log. Copying it takes constant time.
package struct ConsumerState: Sendable {
    private(set) var table = ConsumerTable()
    /// The open messages by consumer. A consumer without any has no entry.
    private(set) var open = SortedMap<ExactText, OpenMessages>()
    private(set) var locator = OpenLocator()
    /// The cursors of the consumers whose lanes are at different positions. `after` is then the lowest of them.
    private(set) var lanes = SortedMap<ExactText, LaneCursors>()
    /// The consumers with `keep`, each with the id of its latest `releaseHold`.
    private(set) var keepHolds = SortedMap<ExactText, UInt64>()
    private(set) var receivers = Receivers()
    /// The totals by consumer. A consumer without any has no entry.
    private(set) var departures = SortedMap<ExactText, Departures>()
    /// The consumers with `push`.
    private(set) var pushing = SortedMap<ExactText, Void>()
    /// The consumers with `keep` or `push`.
    private(set) var monitored = SortedMap<ExactText, Void>()
    /// The messages that each consumer has most recently moved to `deadTo`, oldest first.
    private(set) var moved = SortedMap<ExactText, [UInt64]>()
    private(set) var sentKeys = SentKeyTable()
    private(set) var moveTasks = MoveTaskTable()
    private(set) var schedules = ScheduleTable()
    package private(set) var recurring = RecurringTable()
    package private(set) var hooks = HookTable()
    /// The deleted messages that retention has not removed yet. Readers get a copy after each turn.
    package private(set) var deleted = IDSet.withLargeChunks()
    /// Changes whenever a `keep` consumer may need more messages than before. It is not stored.
    package private(set) var protectionVersion = 0
    package internal(set) var filterVersion = FilterVersion()
    /// Changes whenever a consumer is created, changed or removed. It is not stored.
    package var definitionVersion = 0
    var history = JobHistory()
    var removed = RemovedQueueTable()
    private var variableBytes = 0

    package init() {}

    package var isEmpty: Bool {
        table.count == 0 && scheduledCount == 0 && deleted.isEmpty && recurring.isEmpty && hooks.isEmpty
            && receivers.formers.isEmpty && removed.isEmpty
    }
    package var consumerCount: Int { table.count }
    package var scheduledCount: Int { schedules.count }
    package var hasKeepingConsumer: Bool { !keepHolds.isEmpty }
    package var hasConsumerWithoutKeep: Bool { table.count > keepHolds.count }
    /// Whether the losses of any consumer to a limit are reported.
    package var hasWatchedConsumer: Bool { receivers.watchedCount > 0 }

    /// An upper bound of the length of `encoded`, in constant time.
    package var encodedSize: Int {
        61 + table.encodedSizeMax + variableBytes + schedules.encodedSize + 8 * deleted.count
            + recurring.encodedSize + hooks.entryBytes + sentKeys.encodedSize + moveTasks.encodedSize
            + receivers.encodedSize + history.encodedSize + removed.encodedSize
    }

    subscript(name: ExactText) -> Consumer? {
        // `map(withCounts)` would copy the whole state into a closure.
        guard let consumer = table[name] else { return nil }
        return withCounts(consumer)
    }

    func withCounts(_ consumer: Consumer) -> Consumer {
        var consumer = consumer
        consumer.counts = open[consumer.name]?.counts ?? OpenCounts()
        return consumer
    }

    /// The id after which the consumer's unread messages begin.
    func unreadAfter(_ consumer: Consumer) -> UInt64 { unreadAfter(consumer.name, at: consumer.after) }

    /// The id after which the consumer's unread messages in one lane begin.
    func unreadAfter(_ consumer: Consumer, in lane: LaneKey) -> UInt64 {
        unreadAfter(consumer.name, at: consumer.after, in: lane)
    }

    /// The same for a consumer that is not decoded. `position` is its `after`.
    func unreadAfter(_ name: ExactText, at position: UInt64, in lane: LaneKey) -> UInt64 {
        max(unreadAfter(name, at: position), lanes[name]?.unreadAfter(in: lane) ?? 0)
    }

    func unreadAfter(_ name: ExactText, at position: UInt64) -> UInt64 { max(position, keepHolds[name] ?? 0) }

    /// Whether a message that matches the consumer's filter is unread or open.
    func isUnhandled(_ id: UInt64, in lane: LaneKey, by name: ExactText) -> Bool {
        let isUnread = id > unreadAfter(name, at: table.position(of: name), in: lane)
        return (isUnread || open[name]?[id] != nil) && !deleted.contains(id)
    }

    /// The consumer has leased no message after this id.
    func frontier(of consumer: Consumer) -> UInt64 { max(consumer.after, lanes[consumer.name]?.frontier ?? 0) }

    /// The record that pauses every active push consumer; nil if there is none.
    package var recordPausingPushes: ConsumerRecord? {
        let changes = pushing.compactMap { name, _ -> ConsumerChange? in
            guard var consumer = table[name], !consumer.settings.paused else { return nil }
            consumer.settings.paused = true
            return .define(consumer)
        }
        return changes.isEmpty ? nil : ConsumerRecord(changes)
    }

    // MARK: Applying

    /// Never fails. Changes to a missing consumer are ignored, because a salvaged log may lack records.
    package mutating func apply(_ record: ConsumerRecord, at index: UInt64) {
        for change in record.changes { apply(change, at: index) }
    }

    mutating func apply(_ change: ConsumerChange, at index: UInt64) {
        switch change {
        case .define(let defined): define(defined)
        case .remove(let name): removeConsumer(name)
        case .seek(let name, let id):
            protectionVersion += 1
            recordSeek(of: name, to: id)
            closeAll(of: name)
            updateLanes(name) { $0 = LaneCursors() }
            table.update(name) { after, gap in (after, gap) = (id, false) }
            if keepHolds[name] != nil { keepHolds.set(name, 0) }
            setMoved([], of: name)
        case .ackThrough(let name, let id):
            recordHandled(through: id, by: name)
            close(through: id, of: name)
            if let frontier = lanes[name]?.frontier, frontier <= id { updateLanes(name) { $0 = LaneCursors() } }
            table.update(name) { after, gap in (after, gap) = (max(after, id), false) }
        case .advance(let name, let id, let isGap):
            table.update(name) { after, gap in (after, gap) = (id, gap || isGap) }
        case .advanceLanes(let name, let frontier, let cursors, let isGap):
            guard table.contains(name) else { return }
            updateLanes(name) { $0.move(cursors, frontier: frontier) }
            let position = lanes[name]?.position ?? frontier
            table.update(name) { after, gap in (after, gap) = (max(after, position), gap || isGap) }
        case .releaseHold(let name, let id): if keepHolds[name] != nil { keepHolds.set(name, id) }
        case .releaseHolds(let from, let through): keepHolds.replace(from, with: through)
        case .open(let name, let messages):
            guard table.contains(name) else { return }
            recordReasons(of: messages, of: name)
            updateOpen(name, affecting: { _ in messages.map(\.id) }, { for message in messages { $0.set(message) } })
        case .close(let name, let ids, let isAck):
            if isAck { recordHandled(ids) }
            close(ids, of: name)
            if isAck { table.update(name) { _, gap in gap = false } }
        case .pack(let name, let ids): updateOpen(name, affecting: { _ in ids }, { for id in ids { $0.pack(id) } })
        case .moved(let name, let ids):
            guard table.contains(name) else { return }
            recordExit(of: ids, from: name, as: .moved)
            setMoved(((moved[name] ?? []) + ids).suffix(ConsumerLimits.rememberedMoves), of: name)
        case .schedule(let schedule, let isLogged): schedules.insert(schedule, number: index, isLogged: isLogged)
        case .requestErasure: break
        case .unschedule(let numbers): for number in numbers { schedules.remove(number) }
        case .deleteMessage(let id):
            recordHandled([id])
            deleted.insert(id)
            if id > 0 { removed.close(in: id...id) }
        case .rememberKeys(let name, let sent): if table.contains(name) { sentKeys.add(sent, to: name) }
        case .forgetKeys(let name, let id): sentKeys.forget(through: id, of: name)
        case .moveTask(let name, let task): if table.contains(name) { moveTasks.set(task, of: name) }
        case .recurring(let change): recurring.apply(change)
        case .defineHook(let hook): hooks.define(hook)
        case .removeHook(let name): hooks.remove(name)
        case .count(let name, let added): count(added, for: name)
        case .noteWorkers(let name):
            var consumer = table[name]
            consumer?.hasWorkers = true
            if consumer != nil { set(name, consumer) }
        case .addFormerFilter(let former): receivers.add(former)
        case .removeFormerFilter(let ended): receivers.removeFormer(ended)
        case .history(let change): applyHistory(change, at: index)
        case .setPeriods(let name, let periods, let last): setPeriods(periods, of: name, unknownThrough: last)
        case .removed(let name, let ended, let change): apply(change, toRemoved: name, ended: ended)
        }
    }

    private mutating func removeConsumer(_ name: ExactText) {
        closeAll(of: name)
        updateLanes(name) { $0 = LaneCursors() }
        set(name, nil)
        setDepartures(nil, of: name)
        history.remove(name)
        setMoved([], of: name)
        sentKeys.remove(name)
        moveTasks.remove(name)
        filterVersion.recordRemoval(of: name)
    }

    private mutating func define(_ defined: Consumer) {
        if !table.contains(defined.name) { filterVersion.recordCreation(of: defined.name) }
        var consumer = table[defined.name] ?? defined
        if consumer.settings.filter != defined.settings.filter { recordFilterChange(of: consumer) }
        consumer.settings = defined.settings
        if defined.settings.keep { protectionVersion += 1 }
        consumer.start = defined.start
        set(consumer.name, consumer)
        guard open[defined.name] != nil else { return }
        updateOpen(defined.name, affecting: { _ in [] }, { $0.trackGroups(defined.settings.tracksGroups) })
    }

    private mutating func setPeriods(_ periods: [MessageFilter.Period], of name: ExactText, unknownThrough: UInt64) {
        guard var consumer = table[name] else { return }
        if unknownThrough > 0 { forgetOutcomes(of: name, through: unknownThrough) }
        consumer.periods = Periods(stored: periods)
        protectionVersion += 1
        filterVersion.advance()
        set(name, consumer)
    }

    /// Applies a retention directive.
    package mutating func forget(through index: UInt64) {
        deleted.remove(through: index)
        if index > 0 { history.copies.markRemoved(Removal(Carry(ids: 1...index))) }
        if index > 0 { removed.close(in: 1...index) }
        for name in consumers(withOpenThrough: index) {
            recordRemoval(of: open[name]?.detailedIDs(through: index) ?? [], from: name, at: .latest)
            close(through: index, of: name)
            table.update(name) { _, gap in gap = true }
        }
    }

    /// Applies a carry: closes the messages that it omits, and forgets their deletions.
    package mutating func remove(_ removal: Removal) {
        deleted.removeAll(in: removal.ids, where: removal.contains)
        history.copies.markRemoved(removal)
        removed.close(in: removal.ids, where: removal.contains)
        forgetFinishedReplays()
        for (name, ids) in openIDs(in: removal) {
            let timeOfLoss = removal.totals?.dropped[name] == nil ? nil : removal.totals?.time
            recordRemoval(of: ids, from: name, at: timeOfLoss ?? .latest)
            close(ids, of: name)
            // A `keep` consumer gets a gap only if it is in `losers`. Otherwise its removed messages have expired.
            if keepHolds[name] == nil { table.update(name) { _, gap in gap = true } }
        }
        for name in removal.losers { table.update(name) { _, gap in gap = true } }
        for (name, added) in removal.departures { count(added, for: name) }
    }

    /// Whether compaction must carry this record.
    package func needsRecord(_ number: UInt64) -> Bool {
        schedules.logged[number] != nil || history.details.records[number] != nil
    }

    /// Whether compaction must carry any record.
    package var needsRecords: Bool { !schedules.logged.isEmpty || !history.details.isEmpty }

    func consumers(withOpenThrough index: UInt64) -> [ExactText] {
        locator.candidates(for: 0...index).filter { (open[$0]?.firstID ?? .max) <= index }
    }

    func consumers(withOpen id: UInt64) -> [ExactText] {
        locator.candidates(for: id...id).filter { open[$0]?[id] != nil }
    }

    private mutating func count(_ added: Departures, for name: ExactText) {
        // Millions of mailboxes can lose messages at once, and their totals must not fill the state.
        let limit = keepHolds[name] == nil ? ConsumerLimits.stateBytesWarning : ConsumerLimits.stateBytesCeiling
        guard table.contains(name), departures[name] != nil || encodedSize < limit else { return }
        var total = departures[name] ?? Departures()
        total.add(added)
        setDepartures(total, of: name)
    }

    private mutating func setDepartures(_ total: Departures?, of name: ExactText) {
        func size(_ total: Departures?) -> Int { total.map { 2 + name.text.utf8.count + $0.encodedSizeMax } ?? 0 }
        let previous = if let total { departures.set(name, total) } else { departures.remove(name) }
        variableBytes += size(total) - size(previous)
    }

    private mutating func set(_ name: ExactText, _ consumer: Consumer?) {
        receivers.replace(table[name], with: consumer)
        monitor(name, consumer?.settings)
        table.set(name, consumer)
        definitionVersion += 1
    }

    private mutating func monitor(_ name: ExactText, _ settings: ConsumerSettings?) {
        let size = 10 + name.text.utf8.count
        let released = keepHolds.remove(name)
        if settings?.push == nil { pushing.remove(name) } else { pushing.set(name, ()) }
        if monitored.remove(name) != nil { variableBytes -= size }
        guard let settings, settings.isMonitored else { return }
        monitored.set(name, ())
        variableBytes += size
        if settings.keep { keepHolds.set(name, released ?? 0) }
    }

    private mutating func setMoved(_ ids: [UInt64], of name: ExactText) {
        func size(_ ids: [UInt64]) -> Int { ids.isEmpty ? 0 : 6 + name.text.utf8.count + 8 * ids.count }
        let previous = ids.isEmpty ? moved.remove(name) : moved.set(name, ids)
        variableBytes += size(ids) - size(previous ?? [])
    }

    private mutating func close(_ ids: [UInt64], of name: ExactText) {
        // The ids usually ascend, so the reverse order moves fewer elements of the sorted map.
        updateOpen(name, affecting: { _ in ids }, { for id in ids.reversed() { $0.remove(id) } })
    }

    private mutating func close(through last: UInt64, of name: ExactText) {
        updateOpen(name, affecting: { $0.detailedIDs(through: last) }, { $0.remove(through: last) })
    }

    private mutating func closeAll(of name: ExactText) {
        updateOpen(name, affecting: { $0.detailedIDs() }, { $0 = OpenMessages() })
    }

    mutating func updateOpen(
        _ name: ExactText,
        affecting affected: (OpenMessages) -> [UInt64],
        _ body: (inout OpenMessages) -> Void
    ) {
        func size(_ messages: OpenMessages) -> Int {
            let packedBytes = messages.packed.isEmpty ? 0 : 2 + name.text.utf8.count + messages.packed.encodedSize
            return messages.isEmpty ? 0 : 6 + name.text.utf8.count + messages.detailedBytes + packedBytes
        }
        let mayLoseDetails = history.details.byConsumer[name] == nil ? [] : open[name].map(affected) ?? []
        var growth = 0
        open.update(name, default: OpenMessages()) { messages in
            if messages.isEmpty { messages.trackGroups(table[name]?.settings.tracksGroups == true) }
            growth -= size(messages)
            locator.update(&messages, of: name, affecting: affected, body)
            growth += size(messages)
            return !messages.isEmpty
        }
        variableBytes += growth
        for id in mayLoseDetails where open[name]?.detailed[id] == nil { history.details.set(nil, for: id, of: name) }
    }

    private mutating func updateLanes(_ name: ExactText, _ body: (inout LaneCursors) -> Void) {
        func size(_ cursors: LaneCursors) -> Int {
            cursors.byLane.isEmpty ? 0 : 14 + name.text.utf8.count + cursors.byteCount
        }
        var growth = 0
        lanes.update(name, default: LaneCursors()) { cursors in
            growth -= size(cursors)
            body(&cursors)
            growth += size(cursors)
            return !cursors.byLane.isEmpty
        }
        variableBytes += growth
    }

    // MARK: Decoding

    package init(decoding bytes: ArraySlice<UInt8>) throws(ByteCodingError) {
        var reader = ByteReader(bytes)
        let version = try reader.number(bytes: 1)
        guard (1...6).contains(version) else {
            throw ByteCodingError("consumer state version \(version) requires a newer release")
        }
        var found = Receivers()
        table = try ConsumerTable(from: &reader) { found.replace(nil, with: $0) }
        receivers = found
        for _ in try reader.items() {
            let name = try reader.name()
            monitor(name, table[name]?.settings)
            apply(.releaseHold(name, through: try reader.id()), at: 0)
        }
        for _ in try reader.items() { apply(try .open(reader.name(), reader.openMessages()), at: 0) }
        for _ in try reader.items() {
            let number = try reader.id()
            apply(.schedule(try reader.schedule()), at: number)
        }
        for id in try reader.ids() { deleted.insert(id) }
        if version >= 2 {
            for _ in try reader.items() { apply(try .moved(reader.name(), reader.ids()), at: 0) }
            for _ in try reader.items() {
                let name = try reader.name()
                let packed = try PackedMessages(from: &reader)
                updateOpen(name, affecting: { _ in [] }, { $0.packed = packed })
            }
            try schedules.decodeLogged(from: &reader)
            for _ in try reader.items() {
                apply(try .advanceLanes(reader.name(), frontier: reader.id(), reader.cursors(), gap: false), at: 0)
            }
            for _ in try reader.items() { recurring.apply(.define(try reader.recurring())) }
            for _ in try reader.items() { hooks.define(try reader.hook()) }
            for _ in try reader.items() { apply(try .rememberKeys(reader.name(), reader.sentKeys()), at: 0) }
            for _ in try reader.items() { apply(try .moveTask(reader.name(), reader.moveTask()), at: 0) }
        }
        if version >= 3 {
            for _ in try reader.items() {
                let name = try reader.name()
                setDepartures(try reader.departures(), of: name)
            }
            for _ in try reader.items() { receivers.add(try reader.formerFilter()) }
        }
        if version >= 4 { try history.decode(from: &reader) }
        if version >= 5 {
            for _ in try reader.items() { apply(try .setPeriods(reader.name(), reader.periods()), at: 0) }
            for _ in try reader.items() { apply(try .history(.hide(reader.name(), reader.ids())), at: 0) }
        }
        if version >= 6 { for _ in try reader.items() { removed.add(try reader.removedQueue()) } }
        guard reader.isAtEnd else { throw ByteCodingError("the consumer state has trailing bytes") }
    }
}
