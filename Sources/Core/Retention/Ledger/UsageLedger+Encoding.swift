import TandemBroker
import TandemCoding
import TandemCollections
import TandemConsumers
import TandemStateMachine

/// The encoding of a complete ledger in the file `usage`. It is derived data, so a release may change it together with
/// the first byte. The numbers in parentheses are sizes in bytes, and an amount is messages (8) and bytes (8).
///
/// ```
/// 7 │ precision (1) │ agedThrough (8) │ time (8) │ lastErasableRecord (8)
/// tallies     count (8), each: key (2 bytes length, UTF-8), firstID (8), a bit for each category (1), their amounts
/// deadlines   count (8), each: time (8), key, category (1), amount
/// windows     count (8), each: key, after (8)
/// dropped     count (8), each: recipient, the id through which its rule drops its jobs (8)
/// gaps        see `RecipientGaps`
/// the state, as in a checkpoint
/// ```
extension UsageLedger {
    /// The first byte. A file with any other is ignored, and the usage is counted again.
    private static let encoding: UInt8 = 7

    var encoded: [UInt8] {
        assert(recount.isIdle, "a recount is not saved")
        var bytes = [Self.encoding, UInt8(precision)]
        for number in [agedThrough, time, lastErasableRecord, UInt64(tallies.count)] {
            bytes.append(littleEndian: number)
        }
        for (key, tally) in tallies {
            bytes.append(key.savedText, lengthBytes: 2)
            bytes.append(littleEndian: tally.firstID)
            let categories = RetentionCategory.allCases.filter { tally[$0] != .zero }
            bytes.append(categories.reduce(UInt8(0)) { $0 | $1.savedBit })
            for category in categories { bytes.append(tally[category]) }
        }
        bytes.append(littleEndian: UInt64(deadlines.count))
        for (deadline, amount) in deadlines {
            bytes.append(littleEndian: deadline.time)
            bytes.append(deadline.key.savedText, lengthBytes: 2)
            bytes.append(deadline.category.rawValue)
            bytes.append(amount)
        }
        // A window without a tally is empty, and opens again after a restart if it is needed.
        let openWindows = windows.filter { tallies[.window($0.key)] != nil }
        bytes.append(ids: openWindows.map { (TallyKey.window($0.key).savedText, $0.value.after ?? 0) })
        bytes.append(ids: droppedThrough.map { ($0.key.text, $0.value) })
        gaps.encode(into: &bytes)
        bytes += state.encodedAsCheckpoint
        return bytes
    }

    init(decoding bytes: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        guard try reader.number(bytes: 1) == Self.encoding else {
            throw ByteCodingError("another release has saved the usage")
        }
        let precision = Int(try reader.number(bytes: 1))
        let agedThrough = try reader.number(bytes: 8)
        let time = try reader.number(bytes: 8)
        let lastErasableRecord = try reader.number(bytes: 8)
        let tallies = try Self.tallies(from: &reader)
        let deadlines = try Self.deadlines(from: &reader)
        let openWindows = try reader.savedIDs()
        let dropped = try reader.savedIDs()
        let savedGaps = try RecipientGaps(from: &reader)
        let state = try ReplicatedState(checkpoint: Array(bytes[reader.position...]))

        self.init(state: state, precision: precision, time: time, tallies: tallies, deadlines: deadlines)
        self.agedThrough = agedThrough
        self.lastErasableRecord = lastErasableRecord
        gaps = savedGaps
        gaps.record([:], through: state.broker.compaction.lastCarry)
        try restoreWindows(openWindows)
        for (recipient, id) in dropped {
            droppedThrough.set(ExactText(recipient), id)
            dirtyRecipients.set(ExactText(recipient), ())
        }
        // The file does not say which windows were in place, so all are checked again.
        for (key, _) in self.tallies {
            if let recipient = key.ownRecipient { markDirty(recipient) }
        }
    }

    /// Opens the saved windows, each at its saved old end.
    private mutating func restoreWindows(_ openWindows: [(String, UInt64)]) throws(ByteCodingError) {
        for (text, after) in openWindows {
            guard case .window(let key) = TallyKey(savedText: text) else {
                throw ByteCodingError("a window has the key of another kind of tally")
            }
            windows.set(key, LimitWindow(after: after, cutoff: after, newer: tallies[.window(key)] ?? Tally()))
            lastCutoff = max(lastCutoff, after)
        }
    }

    private static func tallies(from reader: inout ByteReader) throws(ByteCodingError) -> SortedMap<TallyKey, Tally> {
        var tallies = SortedMap<TallyKey, Tally>()
        for _ in 0..<(try reader.number(bytes: 8)) {
            let key = TallyKey(savedText: try reader.text(lengthBytes: 2))
            var tally = Tally()
            tally.firstID = try reader.number(bytes: 8)
            let categoryBits = try reader.number(bytes: 1)
            for category in RetentionCategory.allCases where categoryBits & UInt64(category.savedBit) != 0 {
                tally[category] = try reader.amount()
            }
            tallies.set(key, tally)
        }
        return tallies
    }

    private static func deadlines(from reader: inout ByteReader) throws(ByteCodingError) -> SortedMap<Deadline, Amount>
    {
        var deadlines = SortedMap<Deadline, Amount>()
        for _ in 0..<(try reader.number(bytes: 8)) {
            let time = try reader.number(bytes: 8)
            let key = TallyKey(savedText: try reader.text(lengthBytes: 2))
            guard let category = RetentionCategory(rawValue: UInt8(try reader.number(bytes: 1))) else {
                throw ByteCodingError("a deadline has an unknown category")
            }
            deadlines.set(Deadline(time: time, key: key, category: category), try reader.amount())
        }
        return deadlines
    }
}

extension RetentionCategory {
    /// The bit that says that a saved tally has an amount in this category.
    fileprivate var savedBit: UInt8 { 1 << rawValue }
}

extension [UInt8] {
    fileprivate mutating func append(_ amount: Amount) {
        for number in [amount.messages, amount.bytes] { append(littleEndian: UInt64(truncatingIfNeeded: number)) }
    }

    fileprivate mutating func append(ids: [(String, UInt64)]) {
        append(littleEndian: UInt64(ids.count))
        for (text, id) in ids {
            append(text, lengthBytes: 2)
            append(littleEndian: id)
        }
    }
}

extension ByteReader {
    fileprivate mutating func amount() throws(ByteCodingError) -> Amount {
        let messages = Int(truncatingIfNeeded: try number(bytes: 8))
        return Amount(messages: messages, bytes: Int(truncatingIfNeeded: try number(bytes: 8)))
    }

    fileprivate mutating func savedIDs() throws(ByteCodingError) -> [(String, UInt64)] {
        var ids: [(String, UInt64)] = []
        for _ in 0..<(try number(bytes: 8)) { ids.append((try text(lengthBytes: 2), try number(bytes: 8))) }
        return ids
    }
}
