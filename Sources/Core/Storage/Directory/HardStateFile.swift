import TandemCoding
import TandemRaft

/// The file `vote`, which stores the term, vote and boot history in two slots. An update overwrites the older slot with
/// one write and one sync, and may be announced after that. If the write is torn, the other slot still has the previous
/// record. Recovery uses the newer readable slot. Soon after an update, off the critical path, `copy` duplicates the
/// record, so that it also survives later corruption of one slot.
///
///      0  magic "TandemV1"            8    the slots are at offsets 0 and 4096
///      8  version                     4
///     12  length of the voted name    4    0xFFFFFFFF: no vote
///     16  incarnation                 8
///     24  sequence number             8    incremented by each update
///     32  boot count                  8
///     40  term                        8
///     48  lost-tail index             8    the first entry that may be lost; 0: none
///     56  the voted name             64    or more; zero-padded
///      …  recent boot IDs                   newest first; up to byte 504, then zeros
///    504  1 if directory is stale     4
///    508  CRC-32C over bytes 0..<508  4
///
/// Earlier releases write zeros after the name, and ignore those bytes when reading.
struct HardStateFile: Sendable {
    static let path = "vote"
    private static let format = FileFormat(magic: "TandemV1", fixedBytes: copyBytes - 4)
    private static let copyBytes = 512
    private static let copyOffsets = [0, 4096]
    static let nameBytesMax = 448
    private static let nameOffset = 56
    private static let flagsOffset = 504
    /// The maximum length of a node name that an operator can configure.
    private static let nameBytesUsual = 64

    struct Record: Hashable, Sendable {
        var hardState: HardState
        var boots: BootHistory
        /// Whether a peer has reported that this directory is stale.
        var isOutdated = false
        /// The first index of the lost tail, which this node may have acknowledged.
        var lostFrom: LogIndex?
        var sequence: UInt64
    }

    private var file: any DiskFile
    private let incarnation: Incarnation
    private let latencies: SyncLatencies
    private(set) var record: Record
    /// The offset of the newest readable slot.
    private var newestOffset: Int
    /// Whether both slots contain the same record.
    private(set) var isCopied: Bool
    /// Describes the read error of one slot, which may have a newer record. Call `recreate` before any update.
    private(set) var readError: String?

    var hardState: HardState { record.hardState }

    /// Creates the file for a new node, with a boot count of zero.
    static func create(on disk: any Disk, incarnation: Incarnation) throws(StorageError) {
        let record = Record(hardState: .initial, boots: BootHistory(count: 0), lostFrom: nil, sequence: 1)
        try create(with: record, on: disk, incarnation: incarnation)
    }

    private static func create(with record: Record, on disk: any Disk, incarnation: Incarnation) throws(StorageError) {
        let copy = encode(record, incarnation)
        var bytes: [UInt8] = []
        for offset in copyOffsets {
            bytes.appendZeros(offset - bytes.count)
            bytes += copy
        }
        try disk.replace(path, with: bytes)
    }

    /// Whether the file exists and records at least one boot. Throws `.damaged` if it exists but is unreadable.
    static func isUsed(on disk: any Disk) throws(StorageError) -> Bool {
        guard let bytes = try disk.contents(of: path) else { return false }
        guard bytes.count == copyOffsets[1] + copyBytes else {
            throw .damaged(path, at: bytes.count, "unexpected size of \(bytes.count) bytes")
        }
        let copies = copyOffsets.map { Array(bytes[$0..<$0 + copyBytes]) }.filter(format.isIntact)
        guard !copies.isEmpty else { throw .damaged(path, at: 0, "neither copy of the vote can be read") }
        return copies.contains { $0.littleEndian(at: 32, as: UInt64.self) > 0 }
    }

    /// Opens the file and loads the newer readable slot.
    static func open(
        on disk: any Disk,
        incarnation: Incarnation,
        latencies: SyncLatencies
    ) throws(StorageError) -> HardStateFile {
        guard try disk.size(path) != nil else {
            throw .damaged(path, at: 0, "the file with this node's vote is missing")
        }
        let file = try disk.open(path, creating: false)
        var newest: (Record, offset: Int)?
        var isCopied = false
        var readError: StorageError?
        for offset in copyOffsets {
            let bytes: [UInt8]
            do throws(StorageError) {
                bytes = try file.read(at: offset, count: copyBytes)
            } catch {
                guard error.isLostData else { throw error }
                readError = error
                continue
            }
            guard let record = try decode(bytes, incarnation) else { continue }
            isCopied = record == newest?.0
            if record.sequence > (newest?.0.sequence ?? 0) { newest = (record, offset) }
        }
        guard let (record, offset) = newest else {
            throw readError?.withRemedyForLostFile ?? .damaged(path, at: 0, "neither copy of the vote can be read")
        }
        // Sync the newer slot before the older one is overwritten. After a failed sync in the previous process, it may
        // exist only in the page cache, marked clean.
        if !isCopied, readError == nil {
            try file.write(encode(record, incarnation), at: offset)
            try latencies.sync(file)
        }
        return HardStateFile(
            file: file,
            incarnation: incarnation,
            latencies: latencies,
            record: record,
            newestOffset: offset,
            isCopied: isCopied,
            readError: readError == nil ? nil : "A read error in the file \(path) may hide this node's latest vote."
        )
    }

    /// Gives up the unreadable slot. This needs a new file, because a write to a part of a block reads the block first.
    ///
    /// - Parameter term: the last term in the log. The readable slot may be older.
    mutating func recreate(on disk: any Disk, reaching term: Term) throws(StorageError) {
        if term > hardState.term { record.hardState = HardState(term: term, vote: nil) }
        try Self.create(with: record, on: disk, incarnation: incarnation)
        file = try disk.open(Self.path, creating: false)
        isCopied = true
        readError = nil
    }

    /// Updates the term and vote with one sync. Durable on return. A non-fatal error leaves the record unchanged.
    mutating func write(_ hardState: HardState) throws(StorageError) {
        precondition(
            hardState.term >= record.hardState.term,
            "term \(hardState.term) after \(record.hardState.term)"
        )
        var next = record
        next.hardState = hardState
        try replace(with: next)
    }

    /// Records that entries from `index` onward may be lost, unless a lower index is already recorded. Nil clears the
    /// index. Durable on return.
    mutating func write(lostFrom index: LogIndex?) throws(StorageError) {
        var next = record
        next.lostFrom = index.map { min($0, record.lostFrom ?? $0) }
        guard next.lostFrom != record.lostFrom else { return }
        try replace(with: next)
        try copy()
    }

    /// Records that this directory is a stale copy or a clone, and that entries from `index` onward may be lost.
    /// Durable on return.
    mutating func writeOutdated(lostFrom index: LogIndex) throws(StorageError) {
        var next = record
        next.isOutdated = true
        next.lostFrom = min(index, record.lostFrom ?? index)
        guard next != record else { return }
        try replace(with: next)
        try copy()
    }

    /// Records a new boot. Durable on return.
    ///
    /// - Parameter id: the random boot ID, which distinguishes this directory from a clone.
    mutating func countBoot(id: UInt64) throws(StorageError) {
        var next = record
        next.boots = record.boots.next(id: id)
        try replace(with: next)
        try copy()
    }

    /// Copies the current record to the other slot, if it differs. Durable on return.
    mutating func copy() throws(StorageError) {
        guard !isCopied else { return }
        try write(record, at: otherOffset)
        isCopied = true
    }

    /// Writes and syncs the other slot again, as a vote would.
    mutating func rewrite() throws(StorageError) {
        isCopied = false
        try copy()
    }

    private var otherOffset: Int { Self.copyOffsets[0] == newestOffset ? Self.copyOffsets[1] : Self.copyOffsets[0] }

    private mutating func replace(with next: Record) throws(StorageError) {
        var record = next
        record.sequence += 1
        let offset = try isReadable(newestOffset) ? otherOffset : newestOffset
        isCopied = false
        try write(record, at: offset)
        newestOffset = offset
        self.record = record
    }

    /// Whether a slot is intact. If the newer slot is corrupt, an update must overwrite it and keep the intact slot.
    private func isReadable(_ offset: Int) throws(StorageError) -> Bool {
        try ignoring(\.isLostData, file.read(at: offset, count: Self.copyBytes)).map(Self.format.isIntact) ?? false
    }

    private func write(_ record: Record, at offset: Int) throws(StorageError) {
        precondition(readError == nil, "an update would overwrite a vote that was not read")
        try file.write(Self.encode(record, incarnation), at: offset)
        try latencies.sync(file)
    }

    private static func encode(_ record: Record, _ incarnation: Incarnation) -> [UInt8] {
        let name = record.hardState.vote.map { [UInt8]($0.rawValue.utf8) }
        precondition((name?.count ?? 0) <= nameBytesMax, "node name too long: \(name?.count ?? 0) bytes")
        var bytes = format.start
        bytes.append(littleEndian: name.map { UInt32($0.count) } ?? .max)
        bytes.append(littleEndian: incarnation.rawValue)
        bytes.append(littleEndian: record.sequence)
        bytes.append(littleEndian: record.boots.count)
        bytes.append(littleEndian: record.hardState.term.rawValue)
        bytes.append(littleEndian: record.lostFrom?.rawValue ?? 0)
        bytes += name ?? []
        let startsOffset = startsOffset(nameBytes: name?.count ?? 0)
        bytes.appendZeros(startsOffset - bytes.count)
        for id in record.boots.ids.prefix((flagsOffset - startsOffset) / 8) { bytes.append(littleEndian: id) }
        bytes.appendZeros(flagsOffset - bytes.count)
        bytes.append(littleEndian: UInt32(record.isOutdated ? 1 : 0))
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }

    /// The offset of the boot IDs: after the name, which takes at least `nameBytesUsual` bytes, aligned to 8.
    private static func startsOffset(nameBytes: Int) -> Int {
        nameOffset + max(nameBytesUsual, (nameBytes + 7) / 8 * 8)
    }

    private static func startIDs(in bytes: [UInt8], nameBytes: Int) -> [UInt64] {
        let places = stride(from: startsOffset(nameBytes: nameBytes), to: flagsOffset, by: 8)
        var ids = places.map { bytes.word(at: $0) }
        while ids.last == 0 { ids.removeLast() }
        return ids
    }

    /// Returns nil if the slot is corrupt.
    private static func decode(_ bytes: [UInt8], _ incarnation: Incarnation) throws(StorageError) -> Record? {
        guard format.isIntact(bytes) else { return nil }
        try format.check(bytes, at: path)
        guard bytes.littleEndian(at: 16) == incarnation.rawValue else {
            throw StorageError(.foreign, "\(path) belongs to another node. Restore this node's own file.")
        }
        let length: UInt32 = bytes.littleEndian(at: 12)
        let nameBytes = length == .max ? 0 : Int(length)
        let name = String(decoding: bytes[nameOffset..<nameOffset + nameBytes], as: UTF8.self)
        let lostFrom = LogIndex(bytes.word(at: 48))
        return Record(
            hardState: HardState(term: Term(bytes.littleEndian(at: 40)), vote: length == .max ? nil : NodeID(name)),
            boots: BootHistory(
                count: bytes.littleEndian(at: 32),
                ids: startIDs(in: bytes, nameBytes: nameBytes)
            ),
            isOutdated: bytes.littleEndian(at: flagsOffset, as: UInt32.self) & 1 != 0,
            lostFrom: lostFrom == .zero ? nil : lostFrom,
            sequence: bytes.littleEndian(at: 24)
        )
    }

}
