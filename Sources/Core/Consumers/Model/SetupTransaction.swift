package import TandemBroker

/// Changes of consumers, hooks, recurring messages and retention that are committed together or not at all.
///
/// The caller plans and authorizes them on a snapshot. If that is outdated, the request fails with `outdatedRead`.
package struct SetupTransaction: Sendable {
    package enum Step: Sendable {
        /// Sets or removes a consumer, a hook or a recurring message.
        case request(ConsumerRequest)
        /// Creates or changes a consumer. Its filter applies only to the messages after the transaction.
        case cutOver(ExactText, ConsumerSettings)
        /// Changes a consumer. Its filter also applies to its unread messages, of which it loses `unread`.
        case refilter(ExactText, ConsumerSettings, unread: Departures)
        /// Leaves a consumer only the messages before the transaction. A new consumer can end after an earlier id.
        case drain(ExactText, after: UInt64? = nil)
        /// Ends the draining of a consumer, unless it has a successor.
        case resume(ExactText)
    }

    /// Bounds the time for which a transaction occupies the replica.
    package static let changesMax = 2000

    package var steps: [Step] = []
    /// Changes of the retention policy and of rules.
    package var directives: [Directive] = []
    /// The index at which the caller has read the policy and the rules; nil if they don't matter.
    package var retentionBasis: UInt64?
    /// Whether the plan still holds in this state. It must be quick.
    package var isCurrent: @Sendable (ConsumerSnapshot) -> Bool = { _ in true }
    /// Whether all steps have passed on the caller's snapshot. The replica then skips its own trial, which halves its
    /// turn. A step can still fail, for example if another request has just reached the limit of consumers.
    package var isRehearsed: Bool = false

    package init(_ steps: [Step] = []) { self.steps = steps }
}
