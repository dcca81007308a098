package import TandemBroker

/// Which messages a consumer gets in each range of ids. docs/develop/queues.md has the terms and examples.
///
/// Only this type interprets the two conventions of the stored list:
///
/// - A last period that never ends holds the route of a draining consumer.
/// - A period without ids is a *mark*. It selects no message, and records the route that the consumer had at that id.
package struct Periods: Hashable, Sendable {
    package typealias Period = MessageFilter.Period

    /// What the consumer gets after its last period.
    package enum State: Hashable, Sendable {
        /// All messages that its filter matches.
        case active
        /// Other queues have replaced it. The route is the part of its filter that they leave, if any.
        case draining(route: MessageSet?)
    }

    private static let endless: UInt64 = .max

    /// The list that records, snapshots and `MessageFilter` hold.
    package private(set) var stored: [Period]

    package init(stored: [Period] = []) { self.stored = stored }

    package init(_ ended: [Period], then state: State) {
        assert(ended.last?.through != Self.endless, "only the route has no end")
        stored = ended
        if case .draining(let route) = state { stored.append(Period(messages: route, through: Self.endless)) }
    }

    /// Whether the consumer's filter applies to all ids.
    package var isEmpty: Bool { stored.isEmpty }
    package var isDraining: Bool { stored.last?.through == Self.endless }
    package var state: State { isDraining ? .draining(route: stored.last?.messages) : .active }

    /// The periods and marks before the route, oldest first.
    package var ended: [Period] {
        get { isDraining ? stored.dropLast() : stored }
        set { self = Periods(newValue, then: state) }
    }

    /// The id after which the route applies.
    var lastID: UInt64 { stored.last { $0.through != Self.endless }?.through ?? 0 }

    /// Omits the messages that a filter rejects, also from the route of a draining consumer.
    func narrowed(to filter: MessageFilter) -> Periods {
        let narrowed = stored.map { period in
            let messages = period.filter?.narrowed(to: filter).map { MessageSet($0, except: period.exceptions) }
            return Period(messages: messages, through: period.through)
        }
        return Periods(stored: narrowed)
    }

    /// Says the same about the messages of a filter, but has only the exceptions and the bounds that concern them.
    func focused(on filter: MessageFilter) -> Periods {
        var result: [Period] = []
        for period in ended {
            let focused = Period(messages: period.messages?.focused(on: filter), through: period.through)
            if let last = result.last, last.messages == focused.messages { result.removeLast() }
            result.append(focused)
        }
        guard case .draining(let route) = state else { return Periods(result, then: .active) }
        return Periods(result, then: .draining(route: route?.focused(on: filter)))
    }

    /// Joins the neighbors that have the consumer's whole filter, if one period says the same. Each takeover of a part
    /// of a prefix would otherwise add two, and every later one would rewrite them.
    mutating func joinPeriods(with filter: MessageFilter) {
        var result: [Period] = []
        for period in ended {
            if let last = result.last, last.filter == filter, period.filter == filter {
                let isMark = period.through == last.through
                // The last id with an exception counts as passed.
                let addsPassedID = last.exceptions.isEmpty && !period.exceptions.isEmpty
                if isMark, !addsPassedID { continue }
                if last.exceptions == period.exceptions { result.removeLast() }
            }
            result.append(period)
        }
        ended = result
    }

    /// Changes the messages of each period. The marks and the route stay as they are.
    ///
    /// - Parameters:
    ///   - ids: after these, the result of `change` may differ.
    ///   - change: gets the messages and the end of a part of a period.
    func changingMessages(splitAt ids: [UInt64], _ change: (MessageSet?, UInt64) -> MessageSet?) -> Periods {
        let bounds = Set(ids).sorted()
        var result: [Period] = []
        for period in ended {
            let start = result.last?.through ?? 0
            let isMark = period.through <= start
            guard !isMark else {
                result.append(period)
                continue
            }
            let firstPart = result.count
            for end in bounds.filter({ start < $0 && $0 < period.through }) + [period.through] {
                let part = Period(messages: change(period.messages, end), through: end)
                if result.count > firstPart, result.last?.messages == part.messages { result.removeLast() }
                result.append(part)
            }
        }
        return Periods(result, then: state)
    }

    // MARK: Marks

    /// Records the route that the consumer had until a takeover, which has rewritten the periods that would show it.
    mutating func mark(formerRoute route: MessageFilter?, at id: UInt64) {
        assert(id <= lastID, "a mark has no ids")
        ended.append(Period(route, through: id))
    }

    /// Records that the consumer gained all of its messages at an id, and leaves its jobs as they are.
    ///
    /// - Parameter filter: the consumer's own.
    mutating func markGain(of filter: MessageFilter, at id: UInt64) {
        let index = stored.prefix { $0.through < id }.count
        let messages = index < stored.count ? stored[index].messages : MessageSet(filter)
        stored.insert(contentsOf: [Period(messages: messages, through: id), Period(nil, through: id)], at: index)
    }

    /// Whether a period or a mark that ends in these ids lacks some of the filter's messages.
    func lacks(_ filter: MessageFilter, from first: UInt64, before end: UInt64) -> Bool {
        stored.contains { first <= $0.through && $0.through < end && !filter.isWithin($0.filter) }
    }
}
