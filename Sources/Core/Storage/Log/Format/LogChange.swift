package import TandemRaft

/// What one record changes in the log.
enum LogChange: Hashable, Sendable {
    /// An entry was added; its record is at `offset` of the segment.
    case appended(EntryID, Entry.Kind, ChainValue, offset: UInt32)
    /// The log now ends at this entry.
    case truncated(EntryID, ChainValue)
    /// The log is empty and continues after this entry.
    case reset(EntryID, ChainValue)
    /// The log now ends at this entry, but the preceding records are unreadable. Those records may have appended
    /// entries or replaced earlier ones.
    case skipped(EntryID, ChainValue)
    /// The payload of this previously appended entry is unreadable.
    case spoiled(LogIndex)
}

/// One operation in a batch passed to `SegmentedLog.append`.
package enum LogStep: Sendable {
    /// Adds contiguous entries, directly after the last one.
    case append([Entry])
    /// Removes all entries after this index, which must be in the log or immediately precede it.
    case truncate(after: LogIndex)
    /// Removes all entries and restarts the log after this one, because a snapshot has replaced it.
    case reset(EntryID, ChainValue)
    /// Raises the batch number to at least this value.
    case number(UInt64)
}
