import TandemBroker
import TandemCoding
import TandemCollections

/// Leads from a message to the consumers that concern its retention. All but `formers` is derived from the consumers.
struct Receivers: Sendable {
    private(set) var withKeep = ConsumerIndex<ExactText>()
    /// The `keep` consumers that have a condition on the sender, attributes or ids, by their recipients alone.
    private(set) var selective = ConsumerIndex<ExactText>()
    /// The consumers without `keep`, except mailboxes. There can be millions of those, and their name finds them.
    private(set) var others = ConsumerIndex<ExactText>()
    /// The consumers' cleanups, by their filters.
    private(set) var cleanups = ConsumerIndex<Cleanup>()
    /// Those whose filters have a condition on the sender or attributes, by their recipients alone.
    private(set) var selectiveCleanups = ConsumerIndex<Cleanup>()
    /// The consumers with a cleanup, by their names.
    private(set) var cleaning = SortedMap<ExactText, Void>()
    /// The `keep` consumers, by their `deadTo`.
    private(set) var byDeadTo = ConsumerIndex<ExactText>()
    /// The consumers with `maxMessages` or `maxBytes`, by their filters and by their names.
    private(set) var limited = ConsumerIndex<ExactText>()
    private(set) var limits = SortedMap<ExactText, RetentionPolicy>()
    /// The number of consumers whose losses are reported.
    private(set) var watchedCount = 0

    private(set) var formers = SortedMap<HybridTimestamp, FormerFilter>()
    private(set) var formersByRecipient = ConsumerIndex<FormerFilter>()
    /// No list is empty.
    private(set) var formersByConsumer = SortedMap<ExactText, [FormerFilter]>()
    private(set) var encodedSize = 0

    mutating func replace(_ old: Consumer?, with new: Consumer?) {
        watchedCount += (new?.isWatched == true ? 1 : 0) - (old?.isWatched == true ? 1 : 0)
        if let old, limits.remove(old.name) != nil { limited.remove(old.name, for: old.filter) }
        if let new, new.settings.sizeLimits.limitsSize {
            limits.set(new.name, new.settings.sizeLimits)
            limited.insert(new.name, for: new.filter)
        }
        if old?.keptDeadTo != new?.keptDeadTo {
            if let old, let deadTo = old.keptDeadTo { byDeadTo.remove(old.name, for: .init(recipient: deadTo.text)) }
            if let new, let deadTo = new.keptDeadTo { byDeadTo.insert(new.name, for: .init(recipient: deadTo.text)) }
        }
        let hasNewFilter = old?.filter != new?.filter
        if hasNewFilter || old?.settings.keep != new?.settings.keep { replaceFilter(of: old, with: new) }
        if hasNewFilter || old?.cleanup != new?.cleanup { replaceCleanup(of: old, with: new) }
    }

    private mutating func replaceCleanup(of old: Consumer?, with new: Consumer?) {
        if let old, let cleanup = old.cleanup {
            let filter = old.settings.filter
            cleaning.remove(old.name)
            cleanups.remove(cleanup, for: filter)
            if filter != filter.recipientsOnly { selectiveCleanups.remove(cleanup, for: filter.recipientsOnly) }
        }
        if let new, let cleanup = new.cleanup {
            let filter = new.settings.filter
            cleaning.set(new.name, ())
            cleanups.insert(cleanup, for: filter)
            if filter != filter.recipientsOnly { selectiveCleanups.insert(cleanup, for: filter.recipientsOnly) }
        }
    }

    private mutating func replaceFilter(of old: Consumer?, with new: Consumer?) {
        if let old {
            let filter = old.filter
            if old.settings.keep { withKeep.remove(old.name, for: filter) }
            for recipients in old.selectivelyKept { selective.remove(old.name, for: recipients) }
            if !old.settings.keep, !old.isMailbox { others.remove(old.name, for: filter) }
        }
        if let new {
            let filter = new.filter
            if new.settings.keep { withKeep.insert(new.name, for: filter) }
            for recipients in new.selectivelyKept { selective.insert(new.name, for: recipients) }
            if !new.settings.keep, !new.isMailbox { others.insert(new.name, for: filter) }
        }
    }

    mutating func add(_ former: FormerFilter) {
        removeFormer(former.ended)
        formers.set(former.ended, former)
        formersByRecipient.insert(former, for: former.recipients)
        formersByConsumer.set(former.consumer, (formersByConsumer[former.consumer] ?? []) + [former])
        encodedSize += former.encodedSize
    }

    mutating func removeFormer(_ ended: HybridTimestamp) {
        guard let former = formers.remove(ended) else { return }
        formersByRecipient.remove(former, for: former.recipients)
        formersByConsumer.update(former.consumer, default: []) { list in
            list.removeAll { $0.ended == ended }
            return !list.isEmpty
        }
        encodedSize -= former.encodedSize
    }
}

extension Consumer {
    fileprivate var selectivelyKept: [MessageFilter] {
        settings.keep && filter != filter.recipientsOnly ? filter.variants.map(\.recipientsOnly) : []
    }

    /// The recipient at which the consumer protects dead letters.
    var keptDeadTo: ExactText? { settings.keep ? settings.deadTo : nil }

    /// Whether the consumer has no `keep`, and receives exactly the messages for its own name.
    var isMailbox: Bool { !settings.keep && periods.isEmpty && settings.filter.onlyRecipient == name }

    /// Whether the consumer is a queue, which counts every message that leaves it without an ack.
    package var isWatched: Bool { settings.isMonitored || hasWorkers }
}
