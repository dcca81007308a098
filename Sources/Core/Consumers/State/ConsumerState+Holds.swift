package import TandemBroker
import TandemCollections

extension ConsumerState {
    /// The `keep` consumer that is furthest behind. `maxAge` and `maxMessages` may only remove entries up to `after`.
    ///
    /// It visits every `keep` consumer, so the replica's thread uses `HoldSearch` instead.
    package var retentionHold: (name: ExactText, after: UInt64)? {
        keepHolds.lazy.map { (name: $0.key, after: retentionHold(of: $0.key)) }.min { $0.after < $1.after }
    }

    /// The id through which a `keep` consumer has handled all its messages.
    package func retentionHold(of name: ExactText) -> UInt64 {
        let firstOpen = open[name]?.firstID ?? .max
        return min(unreadAfter(name, at: table.position(of: name)), max(firstOpen, 1) - 1)
    }
}
