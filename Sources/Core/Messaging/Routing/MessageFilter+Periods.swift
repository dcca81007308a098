extension MessageFilter {
    /// The filter for the ids after the previous period, up to `through`.
    package struct Period: Hashable, Sendable {
        /// Nil if no message matches.
        package let filter: MessageFilter?
        package let through: UInt64

        package init(_ filter: MessageFilter?, through: UInt64) {
            assert(filter?.periods.isEmpty != false, "periods are not nested")
            self.filter = filter
            self.through = through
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
        guard let period = period(of: id) else { return matches(envelope) }
        return period.filter?.matches(envelope) ?? false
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
            if let filter = period.filter { segments.append((filter, start, end)) }
            start = end
        }
        return segments
    }

    /// Each distinct filter that applies to some id.
    package var variants: [MessageFilter] {
        guard !periods.isEmpty else { return [self] }
        var seen: Set<MessageFilter> = []
        return segments().map(\.filter).filter { seen.insert($0).inserted }
    }

    /// Whether the filter or any of its periods includes the recipient.
    package func everIncludes(recipient: String) -> Bool {
        includes(recipient: recipient) || periods.contains { $0.filter?.includes(recipient: recipient) == true }
    }
}
