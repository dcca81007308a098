import Messaging
import TandemCoding
import TandemConsumers
import TandemStateMachine

/// The encoding of a complete ledger. It is derived data, so a release may change it together with the first byte.
///
/// ```
/// 5 │ precision (1) │ agedThrough (8) │ time (8) │ lastErasableRecord (8)
/// tallies     count (8), each: key (2 bytes length, UTF-8), firstID (8), a bit for each category (1), their amounts
/// deadlines   count (8), each: time (8), key, category (1), amount
/// windows     count (8), each: key, after (8)
/// dropped     count (8), each: recipient, id (8)
/// the state, as in a checkpoint
/// ```
extension UsageLedger {
    /// The first byte.
    private enum Encoding: UInt64 {
        /// Version 0.4.0 wrote a flag after the precision, had a single pool, and had no category `rejected`.
        case release4 = 2
        /// Version 0.5.0 had no windows, wrote every category, and let a cleanup finish the results of jobs.
        case release5 = 3
        case current = 5
    }

    var encoded: [UInt8] {
        assert(recount.isIdle, "a recount is not saved")
        var bytes = [UInt8(Encoding.current.rawValue), UInt8(precision)]
        for number in [agedThrough, time, lastErasableRecord, UInt64(tallies.count)] {
            bytes.append(littleEndian: number)
        }
        for (key, tally) in tallies {
            bytes.append(key.savedText, lengthBytes: 2)
            bytes.append(littleEndian: tally.firstID)
            let categories = RetentionCategory.allCases.filter { tally[$0] != .zero }
            bytes.append(categories.reduce(UInt8(0)) { $0 | 1 << $1.rawValue })
            for category in categories { bytes.append(tally[category]) }
        }
        bytes.append(littleEndian: UInt64(deadlines.count))
        for (deadline, amount) in deadlines {
            bytes.append(littleEndian: deadline.time)
            bytes.append(deadline.key.savedText, lengthBytes: 2)
            bytes.append(deadline.category.rawValue)
            bytes.append(amount)
        }
        let open = windows.filter { tallies[.window($0.key)] != nil }
        bytes.append(ids: open.map { (TallyKey.window($0.key).savedText, $0.value.after ?? 0) })
        bytes.append(ids: droppedThrough.map { ($0.key.text, $0.value) })
        bytes += state.encodedAsCheckpoint
        return bytes
    }

    init(decoding bytes: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        guard let encoding = Encoding(rawValue: try reader.number(bytes: 1)) else {
            throw ByteCodingError("another release has saved the usage")
        }
        let precision = Int(try reader.number(bytes: 1))
        if encoding == .release4 { _ = try reader.number(bytes: 1) }
        let agedThrough = try encoding == .current ? reader.number(bytes: 8) : 0
        let time = try reader.number(bytes: 8)
        let lastErasableRecord = try reader.number(bytes: 8)
        let tallies = try Self.tallies(from: &reader, encoding)
        let deadlines = try Self.deadlines(from: &reader)
        let openWindows = try encoding == .current ? reader.savedIDs() : []
        let dropped = try encoding == .current ? reader.savedIDs() : []
        let state = try ReplicatedState(checkpoint: Array(bytes[reader.position...]))

        self.init(state: state, precision: precision, time: time, tallies: tallies, deadlines: deadlines)
        self.agedThrough = agedThrough
        self.lastErasableRecord = lastErasableRecord
        for (text, after) in openWindows {
            guard case .window(let key) = TallyKey(savedText: text) else {
                throw ByteCodingError("a window has the key of another kind of tally")
            }
            windows.set(key, LimitWindow(after: after, cutoff: after, newer: tallies[.window(key)] ?? Tally()))
            lastCutoff = max(lastCutoff, after)
        }
        for (recipient, id) in dropped {
            droppedThrough.set(ExactText(recipient), id)
            dirtyRecipients.set(ExactText(recipient), ())
        }
        if encoding != .current { keepOnlyNeededTallies() }
        for (key, _) in self.tallies {
            if let recipient = key.ownRecipient { markDirty(recipient) }
        }
    }

    private static func tallies(from reader: inout ByteReader, _ encoding: Encoding) throws(ByteCodingError)
        -> SortedMap<TallyKey, Tally>
    {
        var tallies = SortedMap<TallyKey, Tally>()
        for _ in 0..<(try reader.number(bytes: 8)) {
            let key = TallyKey(savedText: try reader.text(lengthBytes: 2))
            var tally = Tally()
            tally.firstID = try reader.number(bytes: 8)
            let categoryBits: UInt64 =
                switch encoding {
                case .release4: 0x3F
                case .release5: 0x7F
                case .current: try reader.number(bytes: 1)
                }
            for category in RetentionCategory.allCases where categoryBits >> category.rawValue & 1 == 1 {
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

    /// Converts an earlier ledger, so that its limits stay in force while the other recipients are counted again.
    private mutating func keepOnlyNeededTallies() {
        let state = state
        let rules = ChargeRules(state, precision: precision)
        resetAll { key, tally in
            guard let recipient = key.ownRecipient else { return false }
            let effect = RuleEffect(on: recipient, rules: state.broker.compaction.rules, [state.consumers])
            let mayHaveRejected = effect.mayReject && tally[.unclaimed].messages > 0
            return rules.pool(of: recipient) == nil && !mayHaveRejected && !recipient.isJobResult
        }
    }
}

/// A saved key is a recipient, or a name after a control character. No recipient begins with one.
extension TallyKey {
    var savedText: String {
        switch self {
        case .pool(let rule): "\u{0}" + rule.text
        case .resultPool(let rule): "\u{1}" + rule.text
        case .queue(let name): "\u{2}" + name.text
        case .window(let key): (key.kind == .regular ? "\u{3}" : "\u{4}") + key.recipient.text
        case .recipient(let name): name.text
        }
    }

    init(savedText text: String) {
        var name: ExactText { ExactText(String(text.unicodeScalars.dropFirst())) }
        switch text.utf8.first {
        case nil, 0: self = .pool(rule: name)
        case 1: self = .resultPool(rule: name)
        case 2: self = .queue(name)
        case 3: self = .window(WindowKey(kind: .regular, recipient: name))
        case 4: self = .window(WindowKey(kind: .expendable, recipient: name))
        default: self = .recipient(ExactText(text))
        }
    }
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
