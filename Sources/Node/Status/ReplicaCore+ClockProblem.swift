import Raft
import Replica

extension ReplicaCore {
    /// What an operator should know about the clocks.
    var clockProblem: ReplicaStatus.Problem? {
        let remedy = " Set it right, and keep it so: run chrony or systemd-timesyncd on every machine."
        switch clock.state.wallClock.standing {
        case .agreed, .justSet:
            guard let ahead = clock.aheadOfClocks else { return nil }
            let detail =
                "The clocks were set back by \(Self.text(Int64(ahead / .milliseconds(1)))). Until they have caught up, "
                + "all new messages have the same time, and those with an expiry are given out for that much longer."
            return .init(name: .clockOff, detail: detail)
        case .off(let difference):
            let side = difference > 0 ? "behind" : "ahead of"
            let detail =
                "The clock of this machine is \(Self.text(difference)) \(side) the other members'. Messages are dated "
                + "by theirs, and none is removed for its age."
            return .init(name: .clockOff, detail: detail + remedy)
        case .disputed(let difference):
            let detail =
                "The clocks of this node and another one are \(Self.text(difference)) apart, and nobody can tell which "
                + "one is right. Until they agree no message is removed for its age."
            return .init(name: .clockOff, detail: detail + remedy)
        }
    }

    private static func text(_ milliseconds: Int64) -> String {
        let size = abs(milliseconds)
        return size < 10_000 ? "\(size) ms" : "\(size / 1000) s"
    }
}
