package import Messaging

/// Finds how far the `keep` consumers of a recipient have come, in one version of the state.
///
/// It visits only the consumers that receive from the recipient, and each of them once for any number of lookups.
package struct KeepingProgress: Sendable {
    private struct Group {
        var after: UInt64 = .max
        var open = 0
        /// Whether a consumer has no condition besides the recipient.
        var receivesAll = false
    }

    /// The totals of the consumers with equal recipients, under the name of the first one.
    private var groups: [ExactText: Group] = [:]

    package init() {}

    /// Nil unless one of the consumers receives all of the recipient's messages.
    ///
    /// - Parameter state: the same in every call.
    /// - Returns: the id through which every consumer has leased its messages, and how many of those are still open.
    package mutating func of(_ recipient: ExactText, in state: ConsumerState) -> (after: UInt64, open: Int)? {
        let found = state.keepingByRecipient.candidatesByFilter(recipient: recipient.text).map { group($0, in: state) }
        guard found.contains(where: \.receivesAll) else { return nil }
        return (found.map(\.after).min() ?? 0, found.map(\.open).max() ?? 0)
    }

    private mutating func group(_ names: [ExactText], in state: ConsumerState) -> Group {
        if let known = groups[names[0]] { return known }
        var group = Group()
        for consumer in names.compactMap({ state[$0] }) {
            let filter = consumer.settings.filter
            group.after = min(group.after, state.unreadAfter(consumer))
            if filter.recipient != nil { group.open = max(group.open, consumer.counts.total) }
            if filter.sender == nil, filter.match.isEmpty { group.receivesAll = true }
        }
        groups[names[0]] = group
        return group
    }
}

extension ConsumerState {
    /// A single lookup of `KeepingProgress`.
    package func progress(for recipient: ExactText) -> (after: UInt64, open: Int)? {
        var progress = KeepingProgress()
        return progress.of(recipient, in: self)
    }
}
