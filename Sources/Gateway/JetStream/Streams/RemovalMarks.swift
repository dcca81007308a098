/// Decides from a stream's newest removal mark how far readers may have missed messages.
///
/// A mark knows nothing of what the stream's limits deleted after it. Once the limits are removed, the stream's start
/// therefore becomes the new mark, unless it has not moved since before they were set.
struct RemovalMarks {
    struct Mark {
        let sequence: UInt64
        /// Readers may have missed the messages up to this sequence number.
        let through: UInt64
    }

    /// The latest search for the newest mark.
    private var search: (state: StreamInfo.State, mark: Mark?)?
    /// The previous state of the stream, if it had limits.
    private var limited: StreamInfo.State?
    /// The start of the stream when it last had no limits and needed no new mark.
    private var settledStart: UInt64?
    /// The value of the new mark, until the stream has it.
    private(set) var unstored: UInt64?

    /// Whether `apply` needs a new search for this state.
    func needsSearch(in info: StreamInfo) -> Bool {
        guard Self.dependsOnMark(info) else { return false }
        let expectsNewMark = unstored != nil || (limited != nil && !info.config.hasLimits)
        guard let search, !expectsNewMark, search.state.firstSeq == info.state.firstSeq else { return true }
        return search.mark == nil && search.state.numDeleted != info.state.numDeleted
    }

    mutating func record(_ mark: Mark?, in info: StreamInfo) { search = (info.state, mark) }

    /// Adds the mark to each new state of the stream, in their order.
    mutating func apply(to info: StreamInfo) -> StreamInfo {
        let mark = Self.dependsOnMark(info) ? search?.mark : nil
        let previous = exchange(&limited, with: info.config.hasLimits ? info.state : nil)
        defer {
            if !info.config.hasLimits, unstored == nil { settledStart = info.state.firstSeq }
        }
        var marked = info
        marked.hasRemovalMark = mark != nil
        guard let mark, !info.config.hasLimits else {
            unstored = nil
            return marked
        }
        if let previous, info.state.firstSeq != settledStart {
            // If another gateway was first, expiries may have moved the start since.
            let isRenewed = mark.sequence > previous.lastSeq && mark.through >= previous.deletedThrough
            unstored = isRenewed ? nil : info.state.deletedThrough
        }
        if let value = unstored, value <= mark.through { unstored = nil }
        marked.state.markedThrough = unstored ?? mark.through
        return marked
    }

    private static func dependsOnMark(_ info: StreamInfo) -> Bool {
        // With limits, the start of the stream moves all the time, and may have passed any message.
        let hasOwnStart = info.state.firstSeq > 1 && !info.config.hasLimits
        return hasOwnStart || info.state.numDeleted ?? 0 > 0
    }
}

extension RemovalMarks.Mark {
    init?(_ stored: StoredMessage) {
        guard let through = UInt64(String(decoding: stored.data, as: UTF8.self)) else { return nil }
        self.init(sequence: stored.sequence, through: through)
    }
}
