import Messaging
import TandemCoding
import TandemConsumers

/// What each recipient stores, as of one applied state. Every data node derives a ledger from its log.
///
/// The invariant: the tallies are the sum of the postings of all stored items under `state`, except for the items that
/// `recount` has yet to count. `UsageUpdate` keeps it true when the state advances. Copying a ledger is cheap.
///
/// All counted messages of a recipient are in one tally: its own if it has one, and otherwise its `Pool`. A recipient
/// always has its own if a decision needs that. Others get one only while there are few tallies, for the usage report.
struct UsageLedger: Sendable {
    /// The messages of a recipient that become `finished` at the same time.
    struct Deadline: Comparable, Hashable, Sendable {
        let time: UInt64
        let key: ExactText
        let category: RetentionCategory

        static func < (left: Self, right: Self) -> Bool {
            (left.time, left.key, left.category.rawValue) < (right.time, right.key, right.category.rawValue)
        }
    }

    /// Postings that were collected for one call of `apply`.
    struct Changes {
        fileprivate var tallies: [(key: ExactText, change: Tally)] = []
        /// The positions in `tallies`. With them, a posting hashes its recipient only once.
        fileprivate var slots: [ExactText: Int] = [:]
        fileprivate var deadlines: [Deadline: Amount] = [:]
        fileprivate var bytes = 0
        /// An upper bound for the tallies that the ledger does not have yet.
        fileprivate var newCount = 0
        fileprivate let talliesMax: Int
        /// A cache of the slots whose postings are plain, by a hash of the recipient; -1 for none. With it, most
        /// messages of a batch need no decoding. See `PostingRules.isPlain`. Empty until it has a slot.
        private var plainSlots: [Int32] = []
        private static let bucketBits = 16

        init(talliesMax: Int) { self.talliesMax = talliesMax }

        var count: Int { tallies.count }

        /// Makes the ledger's version grow, even without a posting.
        mutating func markChanged() { bytes += 1 }

        private static func bucket(of name: some Sequence<UInt8>) -> Int {
            Int(name.reduce(0 as UInt64) { ($0 ^ UInt64($1)) &* 0x9E37_79B9_7F4A_7C15 } >> (64 - bucketBits))
        }

        fileprivate mutating func markPlain(_ slot: Int, of recipient: ExactText) {
            if plainSlots.isEmpty { plainSlots = Array(repeating: -1, count: 1 << Self.bucketBits) }
            plainSlots[Self.bucket(of: recipient.text.utf8)] = Int32(slot)
        }

        /// Counts a message that is not deleted, if an earlier one of its recipient was plain. Returns whether it did.
        mutating func addIfPlain(_ payload: [UInt8]) throws -> Bool {
            guard !plainSlots.isEmpty, let range = try Command.recipientRange(ofLasting: payload) else { return false }
            let name = payload[range]
            let slot = Int(plainSlots[Self.bucket(of: name)])
            guard slot >= 0 else { return false }
            var key = tallies[slot].key.text
            guard key.withUTF8({ $0.elementsEqual(name) }) else { return false }
            tallies[slot].change[.unclaimed] += Amount(messages: 1, bytes: payload.count)
            bytes += payload.count
            return true
        }

        fileprivate mutating func slot(for key: ExactText) -> Int {
            if let slot = slots[key] { return slot }
            slots[key] = tallies.count
            tallies.append((key, Tally()))
            return tallies.count - 1
        }
    }

    /// Results get tallies of their own only below this fraction of `talliesMax`, so that they displace no recipient.
    private static let resultsDivisor = 50
    static let precisionMax = 12

    var state: ReplicatedState
    /// The deadlines up to this time have passed.
    private(set) var time: UInt64 = 0
    /// The same for `Posting.exactDeadline`.
    var agedThrough: UInt64 = 0
    /// No exact deadline passes before this time. It is not stored.
    var nextAging = UInt64.max
    /// Deadlines are rounded up by at most `2^-precision` of the message's lifetime, which bounds their number.
    let precision: Int
    /// No tally is empty.
    private(set) var tallies = SortedMap<ExactText, Tally>()
    private(set) var deadlines = SortedMap<Deadline, Amount>()
    /// By the keys of their subtotals.
    var windows = SortedMap<ExactText, LimitWindow>()
    /// The subtotals of queues omit a recipient's jobs up to this id, because its rule drops them.
    var droppedThrough = SortedMap<ExactText, UInt64>()
    /// No window has a later cutoff.
    var lastCutoff: UInt64 = 0
    /// The recipients whose windows may have to open, move or end.
    var dirtyRecipients = SortedMap<ExactText, Void>()
    /// The last of those that `WindowUpdate` has visited; nil if it has finished its round.
    var windowCursor: ExactText?
    /// The number of `finished` messages in all tallies.
    private(set) var finishedCount = 0
    /// The last record that removed users' text from the state.
    var lastErasableRecord: UInt64 = 0
    var recount = Recount()
    /// Grows with the bytes of all postings, so it tells whether and how much the ledger has changed.
    private(set) var version: UInt64 = 0

    /// An empty ledger that must count everything stored.
    init(rebuilding state: ReplicatedState, precision: Int, after previous: UsageLedger?) {
        self.state = state
        self.precision = precision
        recount = Recount(through: state.broker.appliedIndex)
        version = (previous?.version ?? 0) + 1
    }

    var basis: UInt64 { state.broker.appliedIndex }

    func hasDeadline(by now: Timestamp?) -> Bool {
        (deadlines.first?.key.time ?? .max) <= (now?.millisecondsSinceEpoch ?? 0)
    }

    /// The tallies of the pools. Their keys sort first.
    var pools: [Tally] { tallies.prefix { Pool.isKey($0.key) }.map { $0.value } }

    /// The key of the tally that has a recipient's counted messages.
    func key(of recipient: ExactText) -> ExactText {
        tallies[recipient] == nil ? Pool.key(of: recipient, under: rule(of: recipient)) : recipient
    }

    /// The rule of a tally's recipients.
    func rule(of key: ExactText) -> RetentionRule? {
        let rules = state.broker.compaction.rules
        return Pool.isKey(key) ? rules[Pool.ruleName(in: key)] : rules.rule(for: key.text)
    }

    /// The recipients of a filter that have tallies of their own.
    func recipients(matching filter: MessageFilter) -> [ExactText] {
        guard filter.recipientNames.isEmpty else { return filter.recipientNames.filter { tallies[$0] != nil } }
        let prefix = filter.recipientPrefix ?? ""
        let longer = tallies.elements(after: prefix).prefix { $0.key.hasPrefix(prefix) }.map { $0.key }
        return (tallies[prefix] == nil ? longer : [prefix] + longer).filter { !Pool.isKey($0) && !Subtotal.isKey($0) }
    }

    // MARK: Changing

    /// Adds a posting that `rules` has made to `changes`. A sign of -1 cancels one that `changes` already has.
    func post(_ posting: Posting, of id: UInt64, sign: Int = 1, by rules: PostingRules, to changes: inout Changes) {
        let slot = slot(for: posting.recipient, rules, &changes)
        add(posting, of: id, sign: sign, to: &changes, in: slot)
        guard rules.isPlain(posting), windowKeys(of: posting.recipient).isEmpty else { return }
        changes.markPlain(slot, of: posting.recipient)
    }

    /// Adds a posting to the subtotals that include it, or cancels it.
    func postSubtotals(_ posting: Posting, of id: UInt64, sign: Int, to changes: inout Changes) {
        for key in queues(counting: posting, of: id) where recount.isCounted(id, of: key) {
            add(posting, of: id, sign: sign, to: &changes, under: key)
        }
        for key in windowKeys(of: posting.recipient) where id > (windows[key]?.after ?? .max) {
            if posting.category != .scheduled { add(posting, of: id, sign: sign, to: &changes, under: key) }
        }
    }

    func add(_ posting: Posting, of id: UInt64, sign: Int, to changes: inout Changes, under key: ExactText) {
        add(posting, of: id, sign: sign, to: &changes, in: changes.slot(for: key))
    }

    /// Replaces the posting of an item that the ledger's state has.
    func replace(_ old: Posting?, with new: Posting?, of id: UInt64, by rules: PostingRules, in changes: inout Changes)
    {
        if let old { postSubtotals(old, of: id, sign: -1, to: &changes) }
        if let new { postSubtotals(new, of: id, sign: 1, to: &changes) }
        guard let recipient = (old ?? new)?.recipient, recount.isCounted(id, of: recipient) else { return }
        if let old { add(old, of: id, sign: -1, to: &changes, under: key(of: recipient)) }
        if let new { post(new, of: id, by: rules, to: &changes) }
    }

    private func slot(for recipient: ExactText, _ rules: PostingRules, _ changes: inout Changes) -> Int {
        if let slot = changes.slots[recipient] { return slot }
        // Far below the bound, the recipient gets a tally in any case. That saves the search for it.
        let isCrowded = tallies.count + changes.newCount >= changes.talliesMax / 2
        let mayBePooled = isCrowded || Pool.isOrdinaryKey(tallies.first?.key) || Pool.isResult(recipient)
        if mayBePooled, tallies[recipient] != nil { return changes.slot(for: recipient) }
        if mayBePooled, let pool = rules.pool(of: recipient) {
            // A pool that is not empty may have earlier messages of this recipient.
            if let slot = changes.slots[pool] { return slot }
            let most = changes.talliesMax / (Pool.isResult(recipient) ? Self.resultsDivisor : 1)
            if tallies[pool] != nil || tallies.count + changes.newCount >= most { return changes.slot(for: pool) }
        }
        changes.newCount += 1
        return changes.slot(for: recipient)
    }

    private func add(_ posting: Posting, of id: UInt64, sign: Int, to changes: inout Changes, in slot: Int) {
        let amount = Amount(messages: sign, bytes: sign * posting.bytes)
        var category = posting.category
        if hasEnded(posting) {
            category = .finished
        } else if let deadline = posting.deadline {
            let entry = Deadline(time: deadline, key: changes.tallies[slot].key, category: category)
            changes.deadlines[entry, default: .zero] += amount
        }
        changes.tallies[slot].change[category] += amount
        changes.tallies[slot].change.firstID = min(changes.tallies[slot].change.firstID, id)
        changes.bytes += posting.bytes
    }

    mutating func apply(_ changes: Changes) {
        version += UInt64(changes.bytes)
        for (key, change) in changes.tallies { update(key) { $0.add(change) } }
        for (entry, change) in changes.deadlines {
            deadlines.update(entry, default: .zero) { amount in
                amount += change
                return amount != .zero
            }
        }
    }

    /// Finishes the messages whose deadlines have passed.
    mutating func advance(to now: Timestamp) {
        time = max(time, now.millisecondsSinceEpoch)
        while let (entry, amount) = deadlines.first, entry.time <= time {
            deadlines.remove(entry)
            version += UInt64(amount.bytes.magnitude)
            update(entry.key) { tally in
                tally[entry.category] -= amount
                tally[.finished] += amount
            }
        }
    }

    /// Resets the tallies of these recipients, so that a scan counts them again.
    mutating func reset(_ recipients: Set<ExactText>) {
        for recipient in recipients {
            if let tally = tallies[recipient] { recount.add(recipient, firstID: tally.firstID, through: basis) }
        }
        removeTallies(recipients)
    }

    /// Resets the pools, and all other tallies except those of the recipients that are complete and exempt.
    mutating func resetAll(except isExempt: (ExactText, Tally) -> Bool) {
        var exempt: Set<ExactText> = []
        var others: Set<ExactText> = []
        for (key, tally) in tallies {
            let stays = !Pool.isKey(key) && !recount.covers(key) && isExempt(key, tally)
            if stays { exempt.insert(key) } else { others.insert(key) }
        }
        recount = Recount(through: basis, except: recount.isRebuilding ? nil : exempt)
        removeTallies(others)
    }

    /// Also closes the windows of these keys.
    mutating func removeTallies(_ keys: Set<ExactText>) {
        guard !keys.isEmpty else { return }
        version += 1
        let keys = keys.union(keys.flatMap { windowKeys(of: $0) })
        for key in keys {
            update(key) { $0 = Tally() }
            if windows[key] != nil { closeWindow(key) }
        }
        for (entry, _) in deadlines where keys.contains(entry.key) { deadlines.remove(entry) }
    }

    private mutating func update(_ key: ExactText, _ body: (inout Tally) -> Void) {
        var finished = 0
        tallies.update(key, default: Tally()) { [version] tally in
            finished -= tally[.finished].messages
            body(&tally)
            if Subtotal.isKey(key) { tally[.finished] = .zero }
            finished += tally[.finished].messages
            tally.version = version
            return !tally.isEmpty
        }
        finishedCount += finished
        markDirty(of: key)
    }
}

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
    private static let encodingVersion: UInt8 = 5
    /// Version 0.5.0 had no windows, wrote every category, and let a cleanup finish the results of jobs.
    private static let versionWithoutWindows: UInt8 = 3
    /// Version 0.4.0 wrote a flag after the precision, had a single pool, and counted rejected messages as unclaimed.
    private static let earlierVersion: UInt8 = 2

    var encoded: [UInt8] {
        assert(recount.isIdle, "a recount is not saved")
        var bytes = [Self.encodingVersion, UInt8(precision)]
        for number in [agedThrough, time, lastErasableRecord, UInt64(tallies.count)] {
            bytes.append(littleEndian: number)
        }
        for (key, tally) in tallies {
            bytes.append(key.text, lengthBytes: 2)
            bytes.append(littleEndian: tally.firstID)
            let categories = RetentionCategory.allCases.filter { tally[$0] != .zero }
            bytes.append(categories.reduce(UInt8(0)) { $0 | 1 << $1.rawValue })
            for category in categories { bytes.append(tally[category]) }
        }
        bytes.append(littleEndian: UInt64(deadlines.count))
        for (entry, amount) in deadlines {
            bytes.append(littleEndian: entry.time)
            bytes.append(entry.key.text, lengthBytes: 2)
            bytes.append(entry.category.rawValue)
            bytes.append(amount)
        }
        let open = windows.filter { tallies[$0.key] != nil }.map { (key: $0.key, value: $0.value.after ?? 0) }
        for list in [open, Array(droppedThrough)] {
            bytes.append(littleEndian: UInt64(list.count))
            for (key, id) in list {
                bytes.append(key.text, lengthBytes: 2)
                bytes.append(littleEndian: id)
            }
        }
        bytes += state.encodedAsCheckpoint
        return bytes
    }

    init(decoding bytes: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(bytes[...])
        let encoding = try reader.number(bytes: 1)
        let isEarlier = encoding == Self.earlierVersion
        guard isEarlier || encoding == Self.versionWithoutWindows || encoding == Self.encodingVersion else {
            throw ByteCodingError("another release has saved the usage")
        }
        precision = Int(try reader.number(bytes: 1))
        if isEarlier { _ = try reader.number(bytes: 1) }
        if encoding == Self.encodingVersion { agedThrough = try reader.number(bytes: 8) }
        time = try reader.number(bytes: 8)
        lastErasableRecord = try reader.number(bytes: 8)
        for _ in 0..<(try reader.number(bytes: 8)) {
            let key = ExactText(try reader.text(lengthBytes: 2))
            var tally = Tally()
            tally.firstID = try reader.number(bytes: 8)
            let bits: UInt64 = try encoding == Self.encodingVersion ? reader.number(bytes: 1) : isEarlier ? 0x3F : 0x7F
            for category in RetentionCategory.allCases where bits >> category.rawValue & 1 == 1 {
                tally[category] = try reader.amount()
            }
            tallies.set(key, tally)
            finishedCount += tally[.finished].messages
        }
        for _ in 0..<(try reader.number(bytes: 8)) {
            let time = try reader.number(bytes: 8)
            let key = ExactText(try reader.text(lengthBytes: 2))
            guard let category = RetentionCategory(rawValue: UInt8(try reader.number(bytes: 1))) else {
                throw ByteCodingError("a deadline has an unknown category")
            }
            deadlines.set(Deadline(time: time, key: key, category: category), try reader.amount())
        }
        for _ in 0..<(try encoding == Self.encodingVersion ? reader.number(bytes: 8) : 0) {
            let key = ExactText(try reader.text(lengthBytes: 2))
            let after = try reader.number(bytes: 8)
            windows.set(key, LimitWindow(after: after, cutoff: after, newer: tallies[key] ?? Tally()))
            lastCutoff = max(lastCutoff, after)
        }
        for _ in 0..<(try encoding == Self.encodingVersion ? reader.number(bytes: 8) : 0) {
            let recipient = ExactText(try reader.text(lengthBytes: 2))
            droppedThrough.set(recipient, try reader.number(bytes: 8))
            dirtyRecipients.set(recipient, ())
        }
        state = try ReplicatedState(checkpoint: Array(bytes[reader.position...]))
        if encoding != Self.encodingVersion { keepOnlyNeededTallies() }
        for (key, _) in tallies { markDirty(of: key) }
    }

    /// Converts an earlier ledger, so that its limits stay in force while the other recipients are counted again.
    private mutating func keepOnlyNeededTallies() {
        let state = state
        let rules = PostingRules(state, precision: precision)
        resetAll { recipient, tally in
            let effect = RuleEffect(on: recipient, rules: state.broker.compaction.rules, [state.consumers])
            let mayHaveRejected = effect.mayReject && tally[.unclaimed].messages > 0
            return rules.pool(of: recipient) == nil && !mayHaveRejected && !Pool.isResult(recipient)
        }
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ amount: Amount) {
        for number in [amount.messages, amount.bytes] { append(littleEndian: UInt64(truncatingIfNeeded: number)) }
    }
}

extension ByteReader {
    fileprivate mutating func amount() throws(ByteCodingError) -> Amount {
        let messages = Int(truncatingIfNeeded: try number(bytes: 8))
        return Amount(messages: messages, bytes: Int(truncatingIfNeeded: try number(bytes: 8)))
    }
}
