import HTTPTypes

/// Rejected administrative requests.
extension ProblemType {
    package static let noSuchMember = ProblemType(
        "no-such-member",
        .notFound,
        "Member not found",
        means: "The cluster has no member with the given name.",
        remedy: "List the members with `GET /members`."
    )

    package static let noSuccessor = ProblemType(
        "no-successor",
        .conflict,
        "No eligible successor",
        means: "The requested successor, or every other node, is unreachable, a learner or a witness.",
        remedy: "Nothing changed. Choose a reachable voter from `GET /status`, or omit `to`."
    )

    package static let memberExists = ProblemType(
        "member-exists",
        .conflict,
        "Member already exists",
        means: "Another member uses this name, URL or incarnation. A node that restarts with an empty data directory "
            + "has lost its log and votes, so it counts as a new node with a new incarnation.",
        remedy: "Nothing changed. Remove the old member if it is permanently lost, or choose another name."
    )

    package static let membershipRefused = ProblemType(
        "membership-refused",
        .conflict,
        "Membership change rejected",
        means: "The change would result in an unsupported cluster configuration.",
        remedy: "Nothing changed. Follow the instructions in `detail`, then retry."
    )

    package static let changeUnderWay = ProblemType(
        "change-under-way",
        .serviceUnavailable,
        "Membership change in progress",
        means: "The cluster applies one membership change at a time. An earlier change, or the first entry of a new "
            + "primary, is not committed yet.",
        remedy: "Nothing changed. Retry the request."
    )

    package static let memberBehind = ProblemType(
        "member-behind",
        .serviceUnavailable,
        "Member is lagging",
        means: "A member must catch up before the quorum may depend on it, or it could block commits. `detail` has "
            + "its name and its lag.",
        remedy: "Nothing changed. Retry later. `GET /status` on the primary shows the replication lag."
    )

    package static let transferUnderWay = ProblemType(
        "transfer-under-way",
        .serviceUnavailable,
        "Leadership transfer in progress",
        means: "An earlier leadership transfer is still running. It lasts at most a few election timeouts.",
        remedy: "Nothing changed. Retry the request."
    )

    package static let transferFailed = ProblemType(
        "transfer-failed",
        .serviceUnavailable,
        "Leadership transfer failed",
        means: "The successor was not elected in time. It may be slow, or partitioned from the other voters.",
        remedy: "The primary is unchanged. Retry, or choose another successor."
    )
}
