import TandemBroker
import TandemCoding

// A period is a `PeriodKind`, a nameless consumer at `through` with the period's filter, and any exceptions.
//
//     exception: filter │ position number (4), 0 for none │ the position, if the number is new │ exceptions
//     position:  frontier (8) │ cursors: fingerprint (16), id (8) │ pending ids
//
// Many periods can share one large position, so a list of periods stores each position only once.

/// The numbers are stored on disk: never change or reuse one.
private enum PeriodKind: UInt8 {
    case empty = 0
    case filter = 1
    /// Since format 8.
    case filterWithExceptions = 2
}

extension [UInt8] {
    mutating func append(periods: [MessageFilter.Period]) {
        let start = count
        var positions: [QueuePosition] = []
        append(list: periods) { bytes, period in
            let hasExceptions = !period.exceptions.isEmpty
            let kind: PeriodKind = period.filter == nil ? .empty : hasExceptions ? .filterWithExceptions : .filter
            bytes.append(kind.rawValue)
            bytes.append(filter: period.filter ?? MessageFilter(), through: period.through)
            if hasExceptions { bytes.append(exceptions: period.exceptions, &positions) }
        }
        assert(count - start == periods.encodedSize, "the computed size is that of the encoding")
    }

    private mutating func append(exceptions: [MessageSet], _ positions: inout [QueuePosition]) {
        append(list: exceptions) { bytes, exception in
            bytes.append(filter: exception.filter, through: 0)
            bytes.append(position: exception.position, &positions)
            bytes.append(exceptions: exception.exceptions, &positions)
        }
    }

    private mutating func append(position: QueuePosition?, _ known: inout [QueuePosition]) {
        guard let position else { return append(littleEndian: UInt32(0)) }
        if let index = known.firstIndex(of: position) { return append(littleEndian: UInt32(index + 1)) }
        known.append(position)
        append(littleEndian: UInt32(known.count))
        append(littleEndian: position.frontier)
        append(list: position.cursors.sorted { $0.key < $1.key }) { bytes, cursor in
            cursor.key.encode(into: &bytes)
            bytes.append(littleEndian: cursor.value)
        }
        append(ids: position.pending.sorted())
    }
}

extension ByteReader {
    mutating func periods() throws(ByteCodingError) -> [MessageFilter.Period] {
        var periods: [MessageFilter.Period] = []
        var positions: [QueuePosition] = []
        for _ in try items() {
            let (kind, stored) = try (tag(PeriodKind.self), consumer())
            let exceptions = kind == .filterWithExceptions ? try exceptions(depth: 1, &positions) : []
            let messages = kind == .empty ? nil : MessageSet(stored.settings.filter, except: exceptions)
            periods.append(MessageFilter.Period(messages: messages, through: stored.after))
        }
        return periods
    }

    private mutating func exceptions(depth: Int, _ positions: inout [QueuePosition]) throws(ByteCodingError)
        -> [MessageSet]
    {
        var sets: [MessageSet] = []
        for _ in try items() {
            guard depth <= MessageSet.depthMax else { throw ByteCodingError("exceptions are nested too deeply") }
            let (filter, position) = try (consumer().settings.filter, position(&positions))
            sets.append(MessageSet(filter, passedBy: position, except: try exceptions(depth: depth + 1, &positions)))
        }
        return sets
    }

    private mutating func position(_ known: inout [QueuePosition]) throws(ByteCodingError) -> QueuePosition? {
        let number = Int(try number(bytes: 4))
        guard number > 0 else { return nil }
        guard number > known.count else { return known[number - 1] }
        guard number == known.count + 1 else { throw ByteCodingError("position \(number) is not defined") }
        let frontier = try id()
        var cursors: [Fingerprint: UInt64] = [:]
        for _ in try items() {
            let lane = try Fingerprint(from: &self)
            cursors[lane] = try id()
        }
        known.append(QueuePosition(frontier: frontier, cursors: cursors, pending: Set(try ids())))
        return known.last
    }
}

extension [MessageFilter.Period] {
    /// A split measures the periods of its predecessor after each takeover, and encoding them would take too long.
    var encodedSize: Int {
        var positions: [QueuePosition] = []
        var size = 4
        for period in self {
            size += 1 + (period.filter ?? MessageFilter()).encodedSize
            if !period.exceptions.isEmpty { size += period.exceptions.encodedSize(&positions) }
        }
        return size
    }
}

extension [MessageSet] {
    fileprivate func encodedSize(_ known: inout [QueuePosition]) -> Int {
        var size = 4
        for exception in self {
            size += exception.filter.encodedSize + 4 + exception.exceptions.encodedSize(&known)
            guard let position = exception.position, !known.contains(position) else { continue }
            known.append(position)
            size += 16 + 24 * position.cursors.count + 8 * position.pending.count
        }
        return size
    }
}
