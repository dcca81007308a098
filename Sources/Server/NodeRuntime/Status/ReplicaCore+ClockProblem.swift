import TandemAPI
import TandemReplica

extension ReplicaCore {
    /// The clock problem to report to operators, if any.
    var clockProblem: ReplicaStatus.Problem? {
        let remedy = " Synchronize the clocks: run chrony or systemd-timesyncd on every machine."
        switch clock.state.wallClock.status {
        case .agreed, .justSet:
            guard let ahead = clock.aheadOfClocks else { return nil }
            let detail =
                "The clocks were set back by \(Self.text(Int64(ahead / .milliseconds(1)))). Until they catch up, all "
                + "new messages get the same timestamp, and expiry is delayed by that amount."
            return .init(name: .clockOff, detail: detail)
        case .off(let difference):
            let side = difference > 0 ? "behind" : "ahead of"
            let detail =
                "This machine's clock is \(Self.text(difference)) \(side) the other members' clocks. Timestamps come "
                + "from their clocks, and age-based retention is suspended."
            return .init(name: .clockOff, detail: detail + remedy)
        case .disputed(let difference):
            let detail =
                "The clocks of this node and a peer are \(Self.text(difference)) apart, and no majority confirms "
                + "either. Age-based retention is suspended until they agree."
            return .init(name: .clockOff, detail: detail + remedy)
        }
    }

    private static func text(_ milliseconds: Int64) -> String {
        let size = abs(milliseconds)
        return size < 10_000 ? "\(size) ms" : "\(size / 1000) s"
    }
}
