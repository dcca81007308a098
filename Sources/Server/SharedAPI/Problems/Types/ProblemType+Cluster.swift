import HTTPTypes

/// Errors caused by the state of the cluster.
extension ProblemType {
    package static let notPrimary = ProblemType(
        "not-primary",
        .misdirectedRequest,
        "This node is not the primary",
        means: "Only the primary accepts writes, and forwarding is disabled on this node (`--not-primary reject`). "
            + "Reads also need the primary if this node stores no messages or lags far behind.",
        remedy: "Send the request to the node in `primary`."
    )

    package static let noPrimary = ProblemType(
        "no-primary",
        .serviceUnavailable,
        "No primary available",
        means: "The node found no primary within `--hold`. An election normally takes less than a second, so a "
            + "persistent error means that the cluster has lost its quorum.",
        remedy: "Nothing was stored. Retry, and check `GET /status` for unreachable members. Reads with "
            + "`consistency=stale` still work."
    )

    package static let notAMember = ProblemType(
        "not-a-member",
        .serviceUnavailable,
        "The node is not a member",
        means: "The node was removed, or it has a new data directory while its peers already form a cluster. A node "
            + "that has lost its log and votes can't safely resume its membership.",
        remedy: "Nothing was stored. Retry on another node. Operators: stop a removed node. To add a new node, start "
            + "it with `--join URL` instead of the member list. Only a witness keeps `--witness`. If a member's data "
            + "directory was lost, remount the original, or start with an empty one and `--join URL --rejoin`."
    )

    package static let noQuorum = ProblemType(
        "no-quorum",
        .serviceUnavailable,
        "No quorum",
        means: "This node can't reach a majority of the voters, so it can't commit writes. A membership change "
            + "also fails if it would have that result.",
        remedy: "Nothing was stored. Retry, on another node if this one may be partitioned. `GET /status` shows "
            + "unreachable members. Reads with `consistency=stale` still work."
    )

    package static let tooFewCopies = ProblemType(
        "too-few-copies",
        .serviceUnavailable,
        "Too few copies available",
        means: "`copies` or `--min-copies` exceeds the number of available voters (`copiesAtHand`). In a pair with a "
            + "witness, a lagging backup counts as unavailable: see `/problems/degraded`.",
        remedy: "Nothing was stored. Retry when the voter is back, or request fewer copies."
    )

    package static let forming = ProblemType(
        "forming",
        .serviceUnavailable,
        "The node is starting",
        means: "The node has just started, or belongs to a new cluster that still waits for some of its members.",
        remedy: "Nothing was stored. Start any members that `GET /status` reports as missing, then retry."
    )

    package static let overwritten = ProblemType(
        "overwritten",
        .serviceUnavailable,
        "Write discarded during failover",
        means: "The primary changed before the write reached a quorum, and the new primary overwrote the log entry.",
        remedy: "The write was not stored and never will be. Retry it."
    )
}
