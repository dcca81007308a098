import TandemNodeRuntime
import TandemReplica
import TandemSharedAPI

extension ReplicaStatus {
    func readinessChecks(_ probe: PrimaryProbe) -> [HealthHandler.Check] {
        let linkFailure = probe.checkLink(knowing: self) ? nil : "this node can't connect to the primary"
        return [
            .init(name: "formed", failure: startFailure),
            .init(name: "whole", failure: logFailure),
            .init(name: "indexed", failure: isIndexing ? "the message index is being rebuilt" : nil),
            .init(name: "leader", failure: leader == nil ? joinOutage ?? "no primary is known" : linkFailure),
            .init(name: "caught-up", failure: lagFailure),
        ]
    }

    private var startFailure: String? {
        guard role == .forming else { return nil }
        return isRestarting ? "the node is starting" : "the cluster is bootstrapping"
    }

    private var lagFailure: String? {
        guard stall == nil else { return "the node has stopped applying entries" }
        // This check passes without a primary, because the node then can't tell whether it lags.
        return isReady || leader == nil ? nil : "the node is lagging or newly elected"
    }

    private var logFailure: String? {
        guard health.isIntact else { return "the log has corrupt entries" }
        return historyDiffers ? "the log may have diverged from the cluster's" : nil
    }
}
