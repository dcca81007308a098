/// A cluster's retention rules. No two have the same name, or the same recipient or prefix.
package struct RetentionRules: Hashable, Sendable {
    package static let countMax: Int = 10_000

    private var byName: [ExactText: RetentionRule] = [:]
    private var byRecipient: [ArraySlice<UInt8>: ExactText] = [:]
    private var byPrefix: [ArraySlice<UInt8>: ExactText] = [:]
    /// The number of prefixes of each length, so that a lookup tries only these lengths.
    private var prefixCounts: [Int] = []
    package private(set) var quotaCount: Int = 0
    private var limitCount = 0

    package init() {}

    package var count: Int { byName.count }
    package var isEmpty: Bool { byName.isEmpty }
    package var hasLimits: Bool { limitCount > 0 }

    /// Whether a rule replaces markers. It visits all rules.
    package var hasMarkers: Bool { byName.values.contains { $0.limitsSize && $0.keepsOnlyLatest } }

    /// All rules, in the byte order of their names.
    package var sorted: [RetentionRule] { byName.values.sorted { $0.name < $1.name } }

    package subscript(name: ExactText) -> RetentionRule? { byName[name] }

    /// The rule for exactly this recipient, or else the one with the longest matching prefix.
    package func rule(for recipient: String) -> RetentionRule? {
        guard !isEmpty else { return nil }
        let bytes = ArraySlice(recipient.utf8)
        return byRecipient[bytes].flatMap { byName[$0] } ?? rule(withPrefixOf: bytes)
    }

    /// The rules of the filter's recipients, in no particular order.
    package func rules(overlapping filter: MessageFilter) -> [RetentionRule] {
        let names = filter.possibleRecipients
        guard names.isEmpty else { return names.compactMap { rule(for: $0.text) } }
        let prefix = filter.commonPrefix ?? ""
        let around = rule(withPrefixOf: ArraySlice(prefix.text.utf8))
        return byName.values.filter { $0.name == around?.name || $0.recipient.hasPrefix(prefix) }
    }

    /// Whether every recipient that the filter can match has a rule.
    package func covers(_ filter: MessageFilter) -> Bool {
        let names = filter.recipientNames
        guard names.isEmpty else { return names.allSatisfy { rule(for: $0.text) != nil } }
        return rule(withPrefixOf: ArraySlice((filter.recipientPrefix ?? "").text.utf8)) != nil
    }

    /// Whether a reader with this filter must be told of the messages that the limits of a rule remove. The empty name
    /// stands for the policy.
    ///
    /// A reader of conversations may also name the recipients of markers, and misses nothing if a later marker replaces
    /// one. Messages to the participants themselves are never markers.
    package func reportsGaps(of name: ExactText, to filter: MessageFilter) -> Bool {
        guard !filter.participants.isEmpty, byName[name]?.keepsOnlyLatest == true else { return true }
        return filter.participants.contains { rule(for: $0.text)?.name == name }
    }

    /// The rule that would apply to the recipients of `rule` if `rule` were removed.
    func parent(of rule: RetentionRule) -> RetentionRule? {
        let bytes = ArraySlice(rule.recipient.text.utf8)
        guard rule.isPrefix else { return self.rule(withPrefixOf: bytes) }
        return bytes.isEmpty ? nil : self.rule(withPrefixOf: bytes.dropLast())
    }

    func rule(withPrefixOf bytes: ArraySlice<UInt8>) -> RetentionRule? {
        for length in prefixCounts.indices.reversed() where prefixCounts[length] > 0 && length <= bytes.count {
            if let name = byPrefix[bytes.prefix(length)] { return byName[name] }
        }
        return nil
    }

    /// Another rule with the same recipient or prefix.
    package func conflict(with rule: RetentionRule) -> RetentionRule? {
        let name = (rule.isPrefix ? byPrefix : byRecipient)[ArraySlice(rule.recipient.text.utf8)]
        return name.flatMap { $0 == rule.name ? nil : byName[$0] }
    }

    /// Adds or replaces a rule. The primary rejects conflicting rules, so a conflict can only come from a salvaged log.
    package mutating func set(_ rule: RetentionRule) {
        remove(rule.name)
        if let other = conflict(with: rule) { remove(other.name) }
        byName[rule.name] = rule
        index(rule, isPresent: true)
    }

    package mutating func remove(_ name: ExactText) {
        if let rule = byName.removeValue(forKey: name) { index(rule, isPresent: false) }
    }

    private mutating func index(_ rule: RetentionRule, isPresent: Bool) {
        let bytes = ArraySlice(rule.recipient.text.utf8)
        let change = isPresent ? 1 : -1
        if rule.hasLimits { limitCount += change }
        if rule.isQuota { quotaCount += change }
        guard rule.isPrefix else {
            byRecipient[bytes] = isPresent ? rule.name : nil
            return
        }
        byPrefix[bytes] = isPresent ? rule.name : nil
        while prefixCounts.count <= bytes.count { prefixCounts.append(0) }
        prefixCounts[bytes.count] += change
        while prefixCounts.last == 0 { prefixCounts.removeLast() }
    }
}
