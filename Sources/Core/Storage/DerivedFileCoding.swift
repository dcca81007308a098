import TandemCoding
import TandemRaft

/// The fields that several files share.
extension [UInt8] {
    mutating func append(_ cluster: ClusterID, _ incarnation: Incarnation) {
        append(littleEndian: cluster.high)
        append(littleEndian: cluster.low)
        append(littleEndian: incarnation.rawValue)
    }

    func clusterID(at offset: Int) -> ClusterID { ClusterID(high: word(at: offset), low: word(at: offset + 8)) }

    mutating func append(_ id: EntryID) {
        append(littleEndian: id.index.rawValue)
        append(littleEndian: id.term.rawValue)
    }

    func entryID(at offset: Int) -> EntryID {
        EntryID(term: Term(word(at: offset + 8)), index: LogIndex(word(at: offset)))
    }

    func chain(at offset: Int) -> ChainValue { ChainValue(UInt32(truncatingIfNeeded: word(at: offset))) }
}

extension Disk {
    /// The contents of a derived file, or nil if it is missing or unreadable and must be rebuilt.
    func derivedContents(of path: String) throws(StorageError) -> [UInt8]? {
        try ignoring({ $0.isLostData }, contents(of: path)) ?? nil
    }
}
