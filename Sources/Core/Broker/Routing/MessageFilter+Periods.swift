extension MessageFilter {
    /// The filter for the ids after the previous period, up to `through`.
    package struct Period: Hashable, Sendable {
        /// Nil if no message matches.
        package let filter: MessageFilter?
        /// The messages that the period omits although they match its filter. Since format 8.
        package private(set) var exceptions: [MessageSet] = []
        package let through: UInt64

        package init(_ filter: MessageFilter?, through: UInt64) {
            assert(filter?.periods.isEmpty != false, "periods are not nested")
            self.filter = filter
            self.through = through
        }

        /// Drops the exceptions that are too complex. A queue may then repeat jobs, but it skips none.
        package init(messages: MessageSet?, through: UInt64) {
            assert(messages?.position == nil, "only exceptions have positions")
            self.init(messages?.filter, through: through)
            exceptions = messages?.exceptions.filter { !$0.isTooComplex } ?? []
        }

        package var messages: MessageSet? { filter.map { MessageSet($0, except: exceptions) } }

        func matches(_ envelope: Envelope, id: UInt64) -> Bool {
            filter?.matches(envelope) == true && !exceptions.contain(envelope, id: id)
        }

        /// The filter with the exceptions that no narrower filter can replace.
        fileprivate var segmentFilter: MessageFilter? {
            guard !exceptions.isEmpty else { return filter }
            guard let simplified = messages?.simplified else { return nil }
            var filter = simplified.filter
            filter.exceptions = simplified.exceptions
            return filter
        }
    }

    /// A range of ids with a filter that has no periods.
    package typealias Segment = (filter: MessageFilter, after: UInt64, through: UInt64)

    /// Nil if the id follows all periods.
    @inline(__always) package func period(of id: UInt64) -> Period? {
        periods.isEmpty ? nil : periods.first { id <= $0.through }
    }

    /// - Parameter id: `.max` for a message that is not stored yet.
    package func matches(_ envelope: Envelope, id: UInt64) -> Bool {
        guard let period = period(of: id) else { return matches(envelope) && !exceptions.contain(envelope, id: id) }
        return period.matches(envelope, id: id)
    }

    /// Splits a range of ids where the filter changes, and omits the parts in which nothing matches.
    package func segments(after: UInt64 = 0, through: UInt64 = .max) -> [Segment] {
        var latest = self
        latest.periods = []
        var segments: [Segment] = []
        var start = after
        for period in periods + [Period(latest, through: .max)] {
            let end = min(period.through, through)
            guard start < end else { continue }
            if let filter = period.segmentFilter { segments.append((filter, start, end)) }
            start = end
        }
        return segments
    }

    /// Each distinct filter that applies to some id, without its exceptions.
    package var variants: [MessageFilter] {
        guard !periods.isEmpty else { return [self] }
        var seen: Set<MessageFilter> = []
        return segments().map(\.filter.withoutExceptions).filter { seen.insert($0).inserted }
    }

    package var withoutExceptions: MessageFilter {
        var filter = self
        filter.exceptions = []
        return filter
    }

    /// Whether the filter or any of its periods includes the recipient.
    package func everIncludes(recipient: String) -> Bool {
        includes(recipient: recipient) || periods.contains { $0.filter?.includes(recipient: recipient) == true }
    }
}
