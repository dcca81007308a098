import TandemBroker
import TandemCoding
import TandemCollections

/// What the state remembers in order to report on jobs. Every part is bounded, and is empty before format 6.
struct JobHistory: Sendable {
    var exits = ExitTable()
    var links = JobLinks()
    var details = DetailTable()
    var copies = MovedCopies()
    /// Added in format 7, so the state encodes it separately.
    var hidden = HiddenReplays()

    private var entryBytes: Int { exits.encodedSize + links.encodedSize + details.encodedSize + copies.encodedSize }

    var isEmpty: Bool { !links.hasBegun && entryBytes == 0 }
    var encodedSize: Int { (isEmpty ? 0 : 24 + entryBytes) + hidden.encodedSize }

    mutating func remove(_ name: ExactText) {
        exits.set(nil, of: name)
        hidden.set([], of: name)
    }

    func encode(into bytes: inout [UInt8]) {
        exits.encode(into: &bytes)
        links.encode(into: &bytes)
        details.encode(into: &bytes)
        bytes.append(list: copies.byID) { $0.append(moved: $1.value) }
    }

    mutating func decode(from reader: inout ByteReader) throws(ByteCodingError) {
        try exits.decode(from: &reader)
        try links.decode(from: &reader)
        try details.decode(from: &reader)
        for _ in try reader.items() { copies.add(try reader.movedCopy()) }
    }
}

// Each `record` function runs before the change that it describes is applied.
extension ConsumerState {
    /// The history stops growing long before the state is full.
    var hasSpaceForHistory: Bool { encodedSize < ConsumerLimits.stateBytesWarning }

    /// The consumer has neither leased nor skipped any message after this id.
    func lastPassed(by consumer: Consumer) -> UInt64 { max(frontier(of: consumer), unreadAfter(consumer)) }

    mutating func applyHistory(_ change: HistoryChange, at index: UInt64) {
        let mayGrow = hasSpaceForHistory
        switch change {
        case .begin(let name, let unknownThrough, let lastIndex):
            if table.contains(name) { history.exits.set(ExitList(unknownThrough: unknownThrough), of: name) }
            history.links.begin(after: lastIndex)
        case .exit(let name, let ids, let outcome): recordExit(of: ids, from: name, as: outcome)
        case .link(let id, let job): history.links.add(id, of: job, mayGrow: mayGrow)
        case .detail(let name, let ids, _):
            for id in ids where open[name]?.detailed[id] != nil { history.details.add(index, for: id, of: name) }
        case .watchCopy(let moved): history.copies.add(moved, mayGrow: mayGrow)
        case .forgetCopy(let id): history.copies.remove(id)
        case .hide(let name, let ids): if table.contains(name) { history.hidden.set(ids, of: name) }
        }
    }

    mutating func recordExit(of ids: [UInt64], from name: ExactText, as outcome: JobOutcome) {
        updateExits(of: name) { for id in ids { $0.add(id...id, as: outcome) } }
        if !outcome.endsMessage, outcome != .beyondLimit { recordHandled(ids) }
    }

    mutating func recordHandled(_ ids: [UInt64]) {
        guard !history.copies.isEmpty else { return }
        for id in ids { history.copies.remove(id) }
    }

    mutating func recordHandled(through id: UInt64, by name: ExactText) {
        guard !history.copies.isEmpty, let filter = table[name]?.filter else { return }
        for segment in filter.segments(through: id) { history.copies.remove(in: segment) }
    }

    /// The consumer has passed messages that its new filter matches, without receiving them.
    mutating func recordFilterChange(of consumer: Consumer) {
        filterVersion.advance()
        let passed = lastPassed(by: consumer)
        if consumer.filter.period(of: passed) == nil { forgetOutcomes(of: consumer.name, through: passed) }
    }

    mutating func forgetOutcomes(of name: ExactText, through last: UInt64) {
        updateExits(of: name) { $0.doubt(through: last) }
    }

    mutating func recordSeek(of name: ExactText, to target: UInt64) {
        recordHandled(through: target, by: name)
        history.hidden.set([], of: name)
        forgetFinishedReplays()
        guard let consumer = table[name] else { return }
        let position = unreadAfter(consumer)
        let passed = min(lastPassed(by: consumer), target)
        let closed = open[name]?.ids(limit: ExitList.countMax).filter { $0 <= target } ?? []
        updateExits(of: name) { list in
            list.rewind(to: target)
            if closed.count == ExitList.countMax { list.doubt(through: passed) }
            for id in closed { list.add(id...id, as: .skipped) }
            // Between the cursors of lanes, acknowledged and unread messages are mixed.
            if position < passed { list.add(position + 1...passed, as: .unknown) }
            if passed < target { list.add(passed + 1...target, as: .skipped) }
        }
    }

    /// Records that retention removes these open messages.
    ///
    /// - Parameter time: those that expire later are dropped.
    mutating func recordRemoval(of ids: [UInt64], from name: ExactText, at time: Timestamp) {
        guard history.exits.lists[name] != nil else { return }
        let messages = ids.compactMap { open[name]?[$0] }
        // Leased messages go last, so that the list keeps them while their handlers finish.
        let ordered = messages.filter { $0.state != .leased } + messages.filter { $0.state == .leased }
        updateExits(of: name) { list in
            for message in ordered {
                let hasExpired = message.expires.map { $0 <= time } ?? false
                list.add(message.id...message.id, as: hasExpired ? .expired : .dropped)
            }
        }
    }

    /// A detail belongs to one reason.
    mutating func recordReasons(of messages: [OpenMessage], of name: ExactText) {
        guard history.details.byConsumer[name] != nil else { return }
        for message in messages where open[name]?.detailed[message.id]?.reason != message.reason {
            history.details.set(nil, for: message.id, of: name)
        }
    }

    private mutating func updateExits(of name: ExactText, _ body: (inout ExitList) -> Void) {
        let mayGrow = hasSpaceForHistory
        history.exits.update(name, mayGrow: mayGrow, body)
    }
}
