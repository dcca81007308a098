import HTTPTypes
import Node
import Raft
package import Replica

extension Problem {
    /// The problem for a request that the cluster did not take. If `/status` knows the cause, this uses its words.
    init(_ reason: NotAccepted, knowing problems: [ReplicaStatus.Problem]) {
        self.init(reason)
        switch reason {
        // A node that takes no part yet has only the problems that keep it from doing so.
        case .forming, .removed, .repairing: if let cause = problems.first { detail = cause.detail }
        case .noPrimary: if let cause = problems.first(where: { $0.name == .noPrimary }) { detail = cause.detail }
        case .notPrimary, .noQuorum, .tooFewCopies, .overloaded, .diskFull, .expired, .notKnownToAll, .overwritten,
            .stopping:
            break
        }
    }

    /// The problem for a request that the cluster did not take.
    package init(_ reason: NotAccepted) {
        switch reason {
        case .notPrimary(let primary):
            self.init(
                .notPrimary,
                "The primary is \(primary.id) at \(primary.url).",
                Members(primary: NodeAddress(id: primary.id.rawValue, url: primary.url)),
                headers: [.primary: primary.url]
            )
        case .noPrimary:
            self.init(.noPrimary, "No primary was found while the request was held.")
        case .noQuorum:
            self.init(.noQuorum, "Fewer than a majority of the voters can be reached.")
        case .tooFewCopies(let available):
            self.init(
                .tooFewCopies,
                "Voters that hold messages and can be counted on now: \(available).",
                Members(copiesAtHand: available)
            )
        case .overloaded:
            self.init(.overloaded, "Too many requests wait to be stored.")
        case .diskFull:
            self.init(.diskFull, "Too few nodes have room on their disks.")
        case .expired: self = .invalidField("expires", "lies in the past")
        case .notKnownToAll(let feature):
            self.init(
                .notSupportedYet,
                "\(feature) works once every node runs a version that knows it: see mixed-versions in /status."
            )
        case .forming:
            self.init(.forming, "Not all of the listed members have been up yet.")
        case .removed:
            self.init(.notAMember, "This node was removed from the cluster.")
        case .repairing:
            self.init(.repairing, "This node can't read all of its log, and gets what is missing from the others.")
        case .overwritten:
            self.init(.overwritten, "The primary changed, and another entry took the place of this one.")
        case .stopping:
            self.init(.stopping, "The node is shutting down.")
        }
    }
}
