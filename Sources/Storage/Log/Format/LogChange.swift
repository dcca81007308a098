package import Raft

/// What one record changes in the log.
enum LogChange: Hashable, Sendable {
    /// An entry was added; its record is at `offset` of the segment.
    case appended(EntryID, Entry.Kind, ChainValue, offset: UInt32)
    /// The log now ends at this entry.
    case truncated(EntryID, ChainValue)
    /// The log is empty and continues after this entry.
    case reset(EntryID, ChainValue)
    /// The log is at this entry, but the records that led to it can't be read: entries up to there may be missing, or
    /// may have replaced earlier ones.
    case skipped(EntryID, ChainValue)
    /// The content of this entry, which was added before, can't be read.
    case spoiled(LogIndex)
}

/// One part of a batch handed to `SegmentedLog.append`.
package enum LogStep: Sendable {
    /// Adds contiguous entries, directly after the last one.
    case append([Entry])
    /// Removes every entry above this index. The log must have that entry, or begin after it.
    case truncate(after: LogIndex)
    /// Removes every entry, and continues after this one: a snapshot has replaced the log.
    case reset(EntryID, ChainValue)
    /// Gives the batch this number at least.
    case number(UInt64)
}
