import TandemAPI
import TandemCoding
import TandemHTTPServer
import TandemNodeRuntime
import TandemRaft
import TandemReplica
import TandemSharedAPI

/// `POST /promote`: force-promotes this node. Unlike the other administrative calls, it is never forwarded, because
/// there is no primary.
extension AdministrationHandler {
    func promote(_ call: RoutedRequest) throws(Problem) {
        let exchange = call.exchange
        let request = exchange.request
        let fields = try messages.fields(of: call, ["epoch", "acceptLoss"], example: #"{"epoch":0}"#)
        guard let epoch = fields["epoch"]?.wholeNumber else {
            throw .invalidField("epoch", "must be the value of cluster.epoch in /status")
        }
        let acceptsLoss = try fields.flag("acceptLoss")
        guard !node.lifecycle.isStopping else { return exchange.refuse(Problem(NotAccepted.stopping)) }
        messages.park(exchange)
        replica.promote(in: epoch, acceptsLoss: acceptsLoss) { outcome in
            switch outcome {
            case .promoted(let epoch, let mayLackAfter):
                exchange.respond {
                    .json(PromotionReport(epoch: epoch, mayLackAfter: mayLackAfter))
                }
            case .refused(let refusal): exchange.refuse(Problem(refusal, on: replica.status, for: request))
            case .notAccepted(let reason): exchange.refuse(Problem(reason))
            }
        }
    }
}

extension Problem {
    fileprivate init(_ refusal: Promotion.Refusal, on status: ReplicaStatus, for request: Request) {
        switch refusal {
        case .leaderKnown(let leader):
            let url = request.clientURL(status.members.first { $0.id == leader }?.url ?? "")
            self.init(
                .primaryKnown,
                "The primary is \(leader) at \(url). To change it, use tandem transfer.",
                Members(primary: NodeAddress(id: leader.rawValue, url: url))
            )
        case .tooSoon:
            self.init(
                .promotionTooSoon,
                "The cluster may still elect a primary. Retry in a few seconds."
            )
        case .otherEpoch(let number):
            self.init(.otherEpoch, "The cluster is in epoch \(number). Check /status.", Members(field: "epoch"))
        case .notEligible:
            self.init(
                .notPromotable,
                "This node is a witness, has not finished joining, or has a corrupt log. Run tandem doctor."
            )
        case .inProgress:
            self.init(.promotionTooSoon, "This node is already being promoted. See /status.")
        case .idsNotSkipped(let reason):
            let lossless =
                "This voter has every acknowledged message, unless its data is old, such as a snapshot of its disk. If "
                + "it is current, run tandem promote without --accept-loss, which needs no disk space. "
            let failure =
                "This node can't copy its log to skip the ids of lost messages: \(reason) The copy needs as much free "
                + "disk space as the stored messages use. Free that space and retry, or save the node with tandem "
                + "backup --stale and restore the file. If the log is corrupt, run tandem salvage first."
            self.init(.notPromotable, status.mayLackAfter == nil ? lossless + failure : failure)
        case .mayLoseMessages(let last):
            self.init(
                .lossNotAccepted,
                "This node has every acknowledged entry up to id \(last), but later ones may be missing (its log ends "
                    + "at index \(status.lastIndex)). They can hold messages, acks and revocations. To promote the "
                    + "node anyway, run tandem promote --accept-loss.",
                Members(field: "acceptLoss")
            )
        case .lacksCarries:
            self.init(
                .lossNotAccepted,
                ReplicaStatus.missingCarriesWarning + " To promote this node anyway, run tandem promote --accept-loss.",
                Members(field: "acceptLoss")
            )
        case .removed:
            self.init(.notPromotable, "This node was removed from its cluster and can't be promoted. See /status.")
        case .diverged:
            self.init(.promotedApart, "This node stopped serving because another node was promoted. See /status.")
        }
    }
}
