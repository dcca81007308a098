import TandemRaft

/// Resumes a scan after corruption. The checksum of each record header and mark covers its offset. A header or mark
/// with a valid checksum is therefore at its original position, and describes the log correctly.
extension SegmentScan {
    /// Skips to the next readable record or mark, and returns false if there is none. Call it only if the scan is known
    /// to have stopped at corruption, not at a torn write.
    ///
    /// - Parameters:
    ///   - fallback: the segment's initial state, if neither its base record nor the previous segment provides it.
    ///   - identity: returns the ID and chain value of an entry that preceded this batch.
    mutating func salvage(
        fallback: LogTip,
        identity: (LogIndex) -> (EntryID, ChainValue)?
    ) -> Bool {
        corruptAt = min(corruptAt ?? position, position)
        if working == nil {
            start = ownStart ?? fallback
            working = start
        }
        if position == SegmentHeader.byteCount {
            hasSkippedCorruption = true
            position += BatchEncoder.baseRecordSize
        }
        let stop = position
        while position + RecordHeader.byteCount <= bytes.count {
            if let mark = CommitMark.decode(bytes, at: position, key: key), mark.sequence > (committed?.batch ?? 0) {
                hasSkippedCorruption = true
                jump(to: mark.last, mark.chain, identity)
                return true
            }
            if let (header, payload) = record(at: position) {
                hasSkippedCorruption = hasSkippedCorruption || position > stop
                if resume(at: header, payload, identity) { return true }
            }
            position += 8
        }
        return false
    }

    /// The changes since the last mark, for a segment that has no further readable mark.
    mutating func takeRest() -> [LogChange] {
        defer { changes = [] }
        return changes
    }

    private mutating func resume(
        at header: RecordHeader,
        _ payload: ArraySlice<UInt8>,
        _ identity: (LogIndex) -> (EntryID, ChainValue)?
    ) -> Bool {
        switch header.kind {
        case .base: return false
        case .entry(let kind): resume(at: header, kind, payload, identity)
        case .truncate, .skip: jump(to: header.id, header.chain, identity)
        case .reset: changes.append(.reset(header.id, header.chain))
        }
        working?.id = header.id
        working?.chain = header.chain
        position += header.size
        return true
    }

    private mutating func resume(
        at header: RecordHeader,
        _ kind: Entry.Kind,
        _ payload: ArraySlice<UInt8>,
        _ identity: (LogIndex) -> (EntryID, ChainValue)?
    ) {
        guard let tip = working else { preconditionFailure("an entry before any state of the log") }
        let before = header.id.index.previous
        var isIntact = header.id.index == tip.id.index.next && header.vouches(for: payload, of: kind, after: tip.chain)
        if before < tip.id.index, let (id, chain) = held(before, identity),
            header.vouches(for: payload, of: kind, after: chain)
        {
            changes.append(.truncated(id, chain))
            isIntact = true
        } else if before != tip.id.index {
            // This chain value is a placeholder. The append below immediately replaces it.
            changes.append(.skipped(EntryID(term: tip.id.term, index: before), tip.chain))
        }
        changes.append(.appended(header.id, kind, header.chain, offset: UInt32(position)))
        if !isIntact { changes.append(.spoiled(header.id.index)) }
    }

    /// Moves the end of the log to this entry: as a truncation if the log contains it, and otherwise as a skip.
    private mutating func jump(
        to id: EntryID,
        _ chain: ChainValue,
        _ identity: (LogIndex) -> (EntryID, ChainValue)?
    ) {
        guard let tip = working, (tip.id, tip.chain) != (id, chain) else { return }
        if id.index < tip.id.index, let (heldID, heldChain) = held(id.index, identity),
            (heldID, heldChain) == (id, chain)
        {
            changes.append(.truncated(id, chain))
        } else {
            changes.append(.skipped(id, chain))
        }
        working?.id = id
        working?.chain = chain
    }

    /// The ID and chain value of an earlier entry, taking the pending changes into account.
    private func held(
        _ index: LogIndex,
        _ identity: (LogIndex) -> (EntryID, ChainValue)?
    ) -> (EntryID, ChainValue)? {
        for change in changes.reversed() {
            switch change {
            case .appended(let id, _, let chain, _):
                if id.index == index { return (id, chain) }
            case .truncated(let id, let chain):
                if id.index == index { return (id, chain) }
                if id.index < index { return nil }
            case .reset(let id, let chain): return id.index == index ? (id, chain) : nil
            case .skipped: return nil
            case .spoiled: break
            }
        }
        return identity(index)
    }
}
