import TandemAPI
import TandemBroker
import TandemConsumers
import TandemSecurity
import TandemSharedAPI
import TandemThreads

/// Finds the ways in which some changes put future jobs at risk. It omits the risks that the cluster already has,
/// unless their limit changes.
struct SetupNotices {
    /// A rule of nil stands for the policy.
    private enum Risk: Hashable {
        case noFilter
        case keepOff
        case heldOnlyWithSpace
        case unkept(rule: ExactText?, RetentionPolicy)
        case dropping(rule: ExactText?, RetentionPolicy)
        case droppingHeldLog(RetentionPolicy)
        case uncleaned(rule: ExactText)
        case deadToCovered(ExactText, by: ExactText)
    }

    /// A longer list would hide the remedy.
    private static let namesMax: Int = 10
    private static let noticesMax: Int = 100
    /// A cluster can have too many consumers to check them all.
    private static let checkedMax: Int = 20_000
    private static let checkedMin: Int = 100
    private static let timeLimit: Duration = .milliseconds(500)

    let difference: SetupDifference
    let caller: Caller

    func all() -> [SetupPreview.Notice] {
        let (before, after) = (difference.before, difference.after)
        let (oldRules, newRules) = (before.rules.sorted, after.rules.sorted)
        let candidates = self.candidates
        let oldCleanups = Cleanups(
            in: before,
            rules: oldRules,
            for: candidates.compactMap { before.consumers[$0.name] }
        )
        let newCleanups = Cleanups(in: after, rules: newRules, for: candidates)
        let deadline = MonotonicInstant.now + Self.timeLimit
        var exposed: [Risk: [ExactText]] = [:]
        var partial: [SetupPreview.Notice] = []
        for (index, consumer) in candidates.enumerated() {
            guard index < Self.checkedMin || (index < Self.checkedMax && .now < deadline) else {
                partial = [SetupPreview.Notice("partly-checked", "Only \(index) queues were checked for new risks.")]
                break
            }
            let known = before.consumers[consumer.name].map { risks(of: $0, in: before, oldRules, oldCleanups) }
            for risk in risks(of: consumer, in: after, newRules, newCleanups).subtracting(known ?? []) {
                exposed[risk, default: []].append(consumer.name)
            }
        }
        for queue in difference.queues where queue.losesKeep { exposed[.keepOff, default: []].append(queue.name) }
        let others = movedDeadLetters + draining + unfinishedCleanups
        let notices = exposed.map { Self.notice(of: $0.key, for: $0.value) } + others
        return Array(notices.sorted { ($0.name, $0.detail) < ($1.name, $1.detail) }.prefix(Self.noticesMax)) + partial
    }

    /// With `eraseWithin`, the cluster forgets a removed queue on time, even if its cleanup has not ended.
    private var unfinishedCleanups: [SetupPreview.Notice] {
        guard difference.after.options.eraseWithin != nil else { return [] }
        let cleaning = difference.removed.filter {
            $0.settings.removeHandled != nil && difference.before.consumers.lanes(of: $0).frontier > 0
        }
        guard !cleaning.isEmpty else { return [] }
        let sentences = [
            "The cluster forgets \(Self.text(of: cleaning.map(\.name))) after an eighth of eraseWithin.",
            "Handled jobs that the cleanup has not deleted by then stay stored, and a new queue would run them again.",
            "To delete them, and any unhandled ones, use tandem retention rule set NAME --to RECIPIENT --max-age AGE.",
        ]
        return [SetupPreview.Notice("unfinished-cleanup", sentences.joined(separator: " "))]
    }

    /// The dead letters in `deadTo` whose queue ends, or gets another `deadTo`.
    private var movedDeadLetters: [SetupPreview.Notice] {
        let leaving = difference.queues.filter {
            $0.new?.route == nil || $0.old?.settings.deadTo != $0.new?.settings.deadTo
        }
        let counts = leaving.isEmpty ? [:] : difference.before.consumers.movedCounts
        let orphans = counts.filter { difference.before.consumers[$0.key]?.route == nil }
        return leaving.flatMap { queue in
            var left = counts[queue.name, default: [:]]
            var needsSuccessor = queue.new?.route == nil
            if let deadTo = queue.old?.settings.deadTo, queue.old?.periods.isEmpty == false {
                // The queue can also redrive the dead letters of those that it has replaced.
                for case let count? in orphans.filter({ $0.key != queue.name }).map({ $0.value[deadTo] }) {
                    left[deadTo, default: 0] += count
                    needsSuccessor = true
                }
            }
            if !queue.isCutover, let kept = queue.new?.settings.deadTo { left[kept] = nil }
            let owner =
                needsSuccessor ? "Only a queue with their recipient and that deadTo can" : "That queue can still"
            return left.map { recipient, count in
                let detail = "The dead letters of \(queue.name.text) stay in \(recipient.text) (\(count) now)"
                let remedy = "To keep them, create a queue for \(recipient.text)."
                let end = keepsDeadLetters(of: queue, in: recipient) ? "." : ", until retention removes them. \(remedy)"
                return SetupPreview.Notice("moved-dead-letters", "\(detail)\(end) \(owner) redrive them.")
            }
        }
    }

    /// Whether a queue with `keep` still protects them from the policy after the changes.
    private func keepsDeadLetters(of queue: QueueChange, in recipient: ExactText) -> Bool {
        let after = difference.after.consumers
        let owners = ([queue.name] + after.state.queues(withDeadTo: recipient)).compactMap { after[$0] }
        let receivers = after.consumers(receiving: recipient, limit: Self.checkedMin).filter {
            $0.settings.filter.includes(recipient: recipient.text)
        }
        return (owners + receivers).contains { $0.settings.keep && isVisible($0) }
    }

    /// Says whether the draining queues that the changes concern get new jobs.
    private var draining: [SetupPreview.Notice] {
        difference.queues.compactMap { queue in
            if queue.old == nil, queue.new?.isDraining == true {
                // This does not name the replacement, which the caller may not be allowed to see.
                let cause = "Another queue has taken over its jobs, so the new queue \(queue.name.text) drains."
                return .init("draining", "\(cause) To run the jobs in both queues, list both in a set-up file.")
            }
            guard queue.old?.isDraining == true, !queue.isReset, !queue.isCutover else { return nil }
            guard let new = queue.new, new != queue.old, isVisible(new) else { return nil }
            let name = queue.name.text
            guard new.route == nil else {
                let remedy = "Keep its workers running, or remove it."
                return .init("resumed", "The queue \(name) takes back the jobs that no replacement gets. \(remedy)")
            }
            let remedy = "To change that, apply a file that lists it instead of its replacement."
            return .init("draining", "The queue \(name) is draining, and gets no new jobs. \(remedy)")
        }
    }

    /// The changed consumers, followed by the others if the changes can concern them.
    private var candidates: [Consumer] {
        let changed = difference.queues.compactMap(\.new)
        let concernsOthers = difference.queues.contains { queue in
            guard let old = queue.old else { return queue.new?.settings.filter.recipientPrefix != nil }
            return queue.changesJobs || queue.losesKeep
                || old.settings.removeHandled != queue.new?.settings.removeHandled
        }
        guard concernsOthers || difference.changesPolicy || difference.before.rules != difference.after.rules else {
            return changed + unkeptConsumers(beside: changed)
        }
        let names = Set(changed.map(\.name))
        let all = difference.after.consumers.consumers(prefix: caller.prefix?.text ?? "", limit: Self.checkedMax + 1)
        return changed + all.filter { !names.contains($0.name) && isVisible($0) }
    }

    /// The other consumers without `keep` that share a recipient with one of these queues, and so get its cleanup.
    private func unkeptConsumers(beside queues: [Consumer]) -> [Consumer] {
        var seen = Set(queues.map(\.name))
        return Set(queues.filter(\.settings.keep).flatMap(\.settings.filter.recipientNames)).sorted()
            .prefix(Self.checkedMin)
            .flatMap { difference.after.consumers.consumers(receiving: $0, limit: Self.checkedMin) }
            .filter { !$0.settings.keep && isVisible($0) && seen.insert($0.name).inserted }
    }

    private func isVisible(_ consumer: Consumer) -> Bool {
        caller.mayUse(name: consumer.name) && caller.mayConsume(consumer.settings.filter)
    }

    private func risks(of consumer: Consumer, in setup: Setup, _ rules: [RetentionRule], _ cleanups: Cleanups)
        -> Set<Risk>
    {
        let settings = consumer.settings
        var risks: Set<Risk> = settings.filter == MessageFilter() ? [.noFilter] : []
        if let deadTo = settings.deadTo {
            let receivers = setup.consumers.consumers(receiving: deadTo, limit: Self.checkedMin).filter {
                isVisible($0) && $0.settings.filter.includes(recipient: deadTo.text)
            }
            for other in receivers where other.settings.filter.recipientPrefix != nil {
                if other.settings.removeHandled != nil { risks.insert(.deadToCovered(deadTo, by: other.name)) }
            }
        }
        // Only an administrator may read the rules.
        guard caller.has(.admin) else { return risks }
        let isAlwaysAwaited = settings.keep || (consumer.isWatched && !settings.filter.recipientNames.isEmpty)
        if !isAlwaysAwaited, cleanups.cover(settings.filter) { risks.insert(.heldOnlyWithSpace) }
        for recipient in Self.representatives(of: settings.filter, among: rules) {
            let rule = setup.rules.rule(for: recipient.text)
            let isCleaned =
                settings.removeHandled != nil || setup.consumers.state.hasUnconditionalCleanup(for: recipient)
            guard rule != nil || !isCleaned else { continue }
            // A rule with an age limit keeps a history on purpose, which `untilHandled` would delete.
            if let rule, settings.removeHandled != nil, !rule.untilHandled, rule.limits.maxAge == nil {
                risks.insert(.uncleaned(rule: rule.name))
            }
            let limits = setup.limits(of: rule, isKept: settings.keep, isExpendable: rule?.untilHandled == true)
            guard !limits.isUnlimited else { continue }
            let holdsLog = rule == nil && setup.options.keepsPerMessage == false
            let dropping: Risk = holdsLog ? .droppingHeldLog(limits) : .dropping(rule: rule?.name, limits)
            risks.insert(settings.keep ? dropping : .unkept(rule: rule?.name, limits))
        }
        return risks
    }

    /// A recipient for each rule that applies to the filter's messages.
    private static func representatives(of filter: MessageFilter, among rules: [RetentionRule]) -> [ExactText] {
        guard filter.recipientNames.isEmpty else { return filter.recipientNames }
        // No name has a null character, so only prefixes match this one.
        func inside(_ prefix: ExactText) -> ExactText { ExactText(prefix.text + "\0") }
        let prefix = filter.recipientPrefix ?? ""
        let narrower = rules.filter { $0.recipient.hasPrefix(prefix) }
        return [inside(prefix)] + narrower.map { $0.isPrefix ? inside($0.recipient) : $0.recipient }
    }

    static func text(of names: [ExactText]) -> String {
        let rest = names.count > namesMax ? " and \(names.count - namesMax) more" : ""
        return names.prefix(namesMax).map(\.text).joined(separator: ", ") + rest
    }

    private static func notice(of risk: Risk, for names: [ExactText]) -> SetupPreview.Notice {
        let queues = text(of: names)
        func title(_ rule: ExactText?) -> String { rule.map { "The rule \($0.text)" } ?? "The retention policy" }
        func notice(_ name: String, _ sentences: String...) -> SetupPreview.Notice {
            SetupPreview.Notice(name, sentences.joined(separator: " "))
        }
        switch risk {
        case .noFilter:
            return notice(
                "no-filter",
                "A queue that has no filter receives every message, and every queue's cleanup waits for it: \(queues).",
                "Check the name, or give it a recipient."
            )
        case .keepOff:
            return notice(
                "keep-off",
                "This turns off keep, so limits can remove the unhandled jobs of \(queues).",
                "To protect them, set removeHandled or keep."
            )
        case .heldOnlyWithSpace:
            return notice(
                "limit-without-keep",
                "When a disk is filling, another queue's cleanup removes the unhandled jobs of \(queues).",
                "To protect a queue, set its keep to true."
            )
        case .unkept(let rule, _):
            return notice(
                "limit-without-keep",
                "\(title(rule)) can remove unhandled jobs of \(queues).",
                "To protect a queue, set its keep to true."
            )
        case .dropping(let rule, _):
            return notice(
                "limit-drops",
                "\(title(rule)) drops unhandled jobs of \(queues) at its size limit, in spite of keep.",
                "To refuse their senders instead, set its whenFull to refuse."
            )
        case .droppingHeldLog:
            return notice(
                "limit-drops",
                "\(title(nil)) drops unhandled jobs of \(queues) at its size limit, because its keep is log.",
                "To refuse their senders instead, set its keep to messages, and its whenFull to refuse."
            )
        case .uncleaned(let rule):
            return notice(
                "cleanup-overridden",
                "\(title(rule)) overrides removeHandled, so the handled jobs of \(queues) stay and count towards it.",
                "To free them, set its untilHandled."
            )
        case .deadToCovered(let recipient, let other):
            return notice(
                "dead-to-covered",
                "The prefix of \(other.text) covers \(recipient.text),",
                "so that queue runs the dead letters of \(queues) as jobs, and then removes them.",
                "Choose a deadTo outside the prefix."
            )
        }
    }
}

extension SetupNotices {
    /// The recipients whose handled messages are removed, by a queue's `removeHandled` or a rule's `untilHandled`.
    private struct Cleanups {
        private let setup: Setup
        private let rules: [RetentionRule]
        /// One such recipient for each name or prefix of a queue.
        private var examples: [ExactText] = []

        /// - Parameter consumers: those to check. Only a prefix makes it necessary to search all queues.
        init(in setup: Setup, rules: [RetentionRule], for consumers: [Consumer]) {
            self.setup = setup
            self.rules = rules
            let hasPrefix = consumers.contains { !$0.settings.keep && $0.settings.filter.recipientNames.isEmpty }
            guard hasPrefix else { return }
            let queues = setup.consumers.consumers(prefix: "", limit: checkedMax).filter(\.settings.keep)
            examples = queues.flatMap { representatives(of: $0.settings.filter, among: []) }.filter(include)
        }

        /// Whether the filter has such a recipient.
        func cover(_ filter: MessageFilter) -> Bool {
            if representatives(of: filter, among: rules).contains(where: include) { return true }
            let prefix = filter.recipientPrefix ?? ""
            return filter.recipientNames.isEmpty && examples.contains { $0.hasPrefix(prefix) }
        }

        private func include(_ recipient: ExactText) -> Bool {
            let state = setup.consumers.state
            guard let rule = setup.rules.rule(for: recipient.text) else { return state.hasCleanup(for: recipient) }
            return rule.removesHandled && RecipientClaims(state).keepConsumerMayReceive(recipient, byName: false)
        }
    }
}
