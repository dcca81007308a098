import TandemBroker
import TandemCollections
import TandemConsumers
import TandemStateMachine

/// What a ledger must count again because consumers, rules or the policy have changed for whole recipients. If these
/// have few messages, the reclassification lists them. Otherwise it names the tallies for a `Recount`.
///
/// For example, a new queue for `mail` turns that recipient's `unclaimed` messages into `unhandled` ones. With 100
/// messages, their ids go into `ids`. With a million, `mail` goes into `staleRecipients`.
///
/// `LedgerAdvance` calls `addClaim` and `addRule` for each change, and then reads the three results.
struct Reclassification {
    /// The messages whose charges or tallies may have changed.
    private(set) var ids: Set<UInt64> = []
    /// The recipients that have too many such messages, and need a recount.
    private(set) var staleRecipients: Set<ExactText> = []
    /// Whether the pools need a recount.
    private(set) var hasStalePools = false

    /// The ledger before the changes.
    private let ledger: UsageLedger
    /// The state after them.
    private let new: ReplicatedState
    private let reader: ItemReader
    private let search: (any RecipientSearch)?
    /// How many more bytes of the log the listed messages may cost to read. It only falls, and once it is zero or less,
    /// every further filter goes to a recount without a search.
    private var bytesLeft: Int

    /// The most messages that are listed for one filter.
    private static let idsMax = 10_000

    init(
        of ledger: UsageLedger,
        to new: ReplicatedState,
        _ reader: ItemReader,
        _ search: (any RecipientSearch)?,
        bytesMax: Int
    ) {
        self.ledger = ledger
        self.new = new
        self.reader = reader
        self.search = search
        bytesLeft = bytesMax
        // Once the policy has `maxBytes`, each recipient of a `keep` consumer needs its own tally for its share.
        let addsShares = ledger.state.broker.retention?.maxBytes == nil && new.broker.retention?.maxBytes != nil
        hasStalePools = addsShares && RecipientClaims(new.consumers).mayHavePrefix && !ledger.pools.isEmpty
    }

    /// Records that a consumer has begun or stopped to claim messages of this filter.
    mutating func addClaim(on filter: MessageFilter) {
        add(filter.recipientsOnly, recipients: ledger.recipients(matching: filter), affectsPools: true)
    }

    /// Records that a rule was set or removed.
    mutating func addRule(_ name: ExactText) {
        let before = ledger.state.broker.compaction.rules
        let after = new.broker.compaction.rules
        guard before[name] != after[name] else { return }
        let states = [ledger.state.consumers, new.consumers]
        // The rule before and after the change. A new or removed rule has only one version.
        let versions = [before[name], after[name]].compactMap { $0 }
        // Whether the rule exists before and after, for the same recipients. One version then stands for both.
        let keepsScope = before[name]?.filter == after[name]?.filter
        // A rule that limits sizes has no pool, so a change of its limits moves no recipient out of one.
        let affectsPools = !(keepsScope && versions[0].limitsSize)
        for rule in versions.prefix(keepsScope ? 1 : 2) {
            // Most changes, such as a new size limit, leave every charge as it is.
            let recipients = ledger.recipients(matching: rule.filter).filter {
                RuleEffect(on: $0, rules: before, states) != RuleEffect(on: $0, rules: after, states)
            }
            add(rule.filter, recipients: recipients, affectsPools: affectsPools)
        }
    }

    /// Lists the messages of a filter if they are few, and otherwise marks their tallies as stale.
    ///
    /// - Parameters:
    ///   - recipients: the affected recipients that have tallies of their own.
    ///   - affectsPools: whether pooled recipients can be affected too.
    private mutating func add(_ filter: MessageFilter, recipients: [ExactText], affectsPools: Bool) {
        let pools = affectsPools && !hasStalePools ? pools(matching: filter) : []
        guard !recipients.isEmpty || !pools.isEmpty else { return }
        let count = recipients.reduce(0) { $0 + (ledger.tally(of: $1)?.stored.messages ?? 0) }
        // A search does not find the records of scheduled messages, which may have to leave their pool.
        let hasSchedules = pools.contains { $0[.scheduled] != .zero }
        let records = hasSchedules ? ledger.state.consumers.scheduleNumbers(near: filter, limit: Self.idsMax) : []
        let areFew = count + records.count < Self.idsMax
        if areFew, listMessages(matching: filter, and: records) { return }
        staleRecipients.formUnion(recipients)
        hasStalePools = hasStalePools || !pools.isEmpty
    }

    /// The pools that may have messages of a filter.
    private func pools(matching filter: MessageFilter) -> [Tally] {
        guard !filter.recipientNames.isEmpty else { return ledger.pools }
        return filter.recipientNames.map(ledger.key).filter(\.isPool).compactMap { ledger.tallies[$0] }
    }

    /// Adds the filter's messages and these records to `ids`. Returns false if they are unknown or too many. Messages
    /// that the new state has removed are not needed.
    private mutating func listMessages(matching filter: MessageFilter, and records: [UInt64]) -> Bool {
        guard bytesLeft > 0 else { return false }
        let contents = LogContents(new.broker)
        let found = search?.ids(matching: filter, in: contents, through: ledger.basis, limit: Self.idsMax)
        guard let found else {
            // A search that fails has read a lot, so it is the last one.
            bytesLeft = 0
            return false
        }
        let listed = found + records
        bytesLeft -= reader.bytes(ofScattered: listed)
        guard bytesLeft > 0 else { return false }
        ids.formUnion(listed)
        return true
    }
}
