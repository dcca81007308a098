import HTTPTypes

/// Why a node was not promoted.
extension ProblemType {
    package static let primaryKnown = ProblemType(
        "primary-known",
        .conflict,
        "The cluster has a primary",
        means: "`POST /promote` recovers a cluster that has lost its quorum. This cluster still has a primary.",
        remedy: "Nothing changed. To transfer leadership in a healthy cluster, use `POST /leader`."
    )

    package static let otherEpoch = ProblemType(
        "other-epoch",
        .conflict,
        "Epoch mismatch",
        means: "The epoch in the request is not the current one. Each forced promotion starts a new epoch.",
        remedy: "Nothing changed. Check `/status` on every node for another promotion before you retry."
    )

    package static let notPromotable = ProblemType(
        "not-promotable",
        .conflict,
        "This node can't be promoted",
        means: "Only a voter or a learner can be promoted. This node is a witness, was removed, has lost its "
            + "persistent state, or lacks the disk space to copy its log.",
        remedy: "Nothing changed. Follow `detail`, or run `tandem doctor`."
    )

    package static let lossNotAccepted = ProblemType(
        "loss-not-accepted",
        .conflict,
        "Promotion may lose messages",
        means: "The cluster may have acknowledged messages that this node never received. `detail` gives the id up to "
            + "which its log is complete. Promotion discards the missing messages, and skips their ids.",
        remedy: "Nothing changed. Run `tandem doctor`, which compares the survivors. To promote this node anyway, "
            + "repeat the request with `\"acceptLoss\":true` (`tandem promote --accept-loss`)."
    )

    package static let promotedApart = ProblemType(
        "promoted-apart",
        .conflict,
        "Split brain detected",
        means: "A promoted node contacted a node that had continued independently: both were promoted, or the other "
            + "node may have acknowledged messages that the promoted node lacks. The logs can't be merged, so nodes "
            + "that detect the conflict serve only stale reads.",
        remedy: "Keep both data directories. Run `tandem doctor`, which shows each side and how to save it."
    )

    package static let promotionTooSoon = ProblemType(
        "promotion-too-soon",
        .serviceUnavailable,
        "Too soon to promote",
        means: "This node started or heard from a primary very recently, so an election may still succeed.",
        remedy: "Nothing changed. Wait a few seconds, and retry if there is still no primary."
    )
}
