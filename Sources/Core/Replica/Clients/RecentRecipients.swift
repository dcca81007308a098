import TandemBroker
import TandemRaft

/// The last message to each recipient in the tail of a primary's log, including uncommitted entries.
///
/// Only conditional writes fill the table, so other writes cost nothing. They share it, because a scan for each would
/// cost their number times the length of the tail.
struct RecentRecipients {
    /// By a hash of the name, which saves an allocation for each entry. A collision only causes another read.
    private var lastIDs: [Int: UInt64] = [:]
    /// The entries that `lastIDs` includes.
    private var covered: (after: UInt64, through: UInt64) = (0, 0)
    private var term: Term?

    /// The table starts again once it covers this many entries that the latest read has seen.
    private static let entriesMax: UInt64 = 200_000

    /// The entry that must be applied before the read is repeated; nil if the read is still valid.
    ///
    /// The entry may never be committed, so it is no reason to refuse the client.
    mutating func entry(outdating basis: WriteBasis, in node: RaftNode) -> UInt64? {
        let seen: UInt64 = basis.through
        let firstOfTerm: UInt64 = node.leadingSince?.rawValue ?? .max
        // An earlier primary may have acknowledged any entry before this term, such as a deletion.
        guard seen >= firstOfTerm else { return firstOfTerm }
        if term != node.term || seen > min(covered.through, covered.after + Self.entriesMax) {
            lastIDs = [:]
            covered = (after: seen, through: seen)
            term = node.term
        }
        let last: UInt64 = node.lastIndex.rawValue
        guard add(after: covered.through, through: last, in: node) else { return covered.through + 1 }
        covered.through = last
        guard add(after: seen, through: covered.after, in: node) else { return covered.after }
        covered.after = min(covered.after, seen)
        guard let id = lastIDs[Self.hash(ArraySlice(basis.recipient.text.utf8))], id > seen else { return nil }
        return id
    }

    /// Returns false if some of the entries are no longer in memory.
    private mutating func add(after: UInt64, through: UInt64, in node: RaftNode) -> Bool {
        guard after < through else { return true }
        guard let entries = node.entries(in: LogIndex(after + 1)...LogIndex(through)) else { return false }
        for entry in entries where entry.kind == .command {
            guard let recipient = Command.recipient(of: entry.payload).map(Self.hash) else { continue }
            lastIDs[recipient] = max(lastIDs[recipient] ?? 0, entry.index.rawValue)
        }
        return true
    }

    private static func hash(_ name: ArraySlice<UInt8>) -> Int {
        var hasher = Hasher()
        name.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }
}
