import HTTPTypes

/// Errors caused by the state of this node.
extension ProblemType {
    package static let overloaded = ProblemType(
        "overloaded",
        .serviceUnavailable,
        "The node is overloaded",
        means: "A request queue is full, or the node has exhausted its memory budget or file descriptors.",
        remedy: "The request had no effect. Retry with backoff. Operators: check `detail` and `/status`, and raise "
            + "`--max-memory` or the open file limit (`ulimit -n`) if needed."
    )

    package static let stopping = ProblemType(
        "stopping",
        .serviceUnavailable,
        "The node is shutting down",
        means: "The node is completing in-flight requests and rejects new ones.",
        remedy: "Nothing was stored. Retry, on another node if possible."
    )

    package static let notCaughtUp = ProblemType(
        "not-caught-up",
        .serviceUnavailable,
        "The node has not caught up",
        means: "The node did not apply the message given in `min_id` within `--hold`.",
        remedy: "Retry, or use another node. An id greater than `lastId` in `/status` may not exist yet."
    )

    package static let peerNotReady = ProblemType(
        "peer-not-ready",
        .serviceUnavailable,
        "The node is not ready for its peers",
        means: "Internal: the node is starting or stopping.",
        remedy: "No action is needed. Peers retry automatically."
    )

    package static let repairing = ProblemType(
        "repairing",
        .serviceUnavailable,
        "Log repair in progress",
        means: "The node found corrupt log entries. It does not serve them, and fetches copies from its peers. A node "
            + "that finds corruption at startup stays out of the cluster until it is repaired. A running node "
            + "continues to serve other requests, and a primary transfers leadership if it can.",
        remedy: "Nothing was stored. Retry, on another node if possible. Operators: repair takes seconds if a peer "
            + "with intact copies is reachable. Otherwise, check the disk and restart the node, which recovers the "
            + "entries after a temporary read error. If they are still corrupt, run `tandem doctor`."
    )

    static let indexing = ProblemType(
        "indexing",
        .serviceUnavailable,
        "Index rebuild in progress",
        means: "The node rebuilds its message index (`view.db`) from the log if the file is missing or corrupt. "
            + "After a crash, it rebuilds at most the newest part. A node that joins or catches up indexes the "
            + "messages that it receives. `catchUp` in `GET /status` shows the progress. A few million messages take "
            + "about ten seconds. Only reads that filter by `recipient` or `sender` are affected.",
        remedy: "Retry, or use another node. Operators: if this persists, check `problems` in `GET /status`."
    )

    package static let historyDiffers = ProblemType(
        "history-differs",
        .serviceUnavailable,
        "Logs have diverged",
        means: "Nodes continuously compare cumulative checksums of their logs. This node and a peer disagree at the "
            + "same entry, so one of them has wrong data that local checks did not detect. A node that disagrees with "
            + "a majority of the voters stops serving; in a pair, the witness breaks the tie. If no majority is "
            + "available to decide, both nodes stop serving.",
        remedy: "Nothing was stored. Retry on another node. Operators: `problems` in `GET /status` shows which nodes "
            + "disagree and which data directory to move aside."
    )

    package static let diskFull = ProblemType(
        "disk-full",
        HTTPResponse.Status(code: 507, reasonPhrase: "Insufficient Storage"),
        "The disk is full",
        means: "Too few nodes have disk space for another message. Reads still work.",
        remedy: "Nothing was stored. Operators: free disk space or reduce retention (`tandem retention set`, `PUT "
            + "/retention`), which works on a full disk. Writes resume automatically."
    )

    package static let recipientFull = ProblemType(
        "recipient-full",
        diskFull.status,
        "The recipient is full",
        means: "A recipient has reached its quota. Other recipients are not affected.",
        remedy: "Nothing was stored. Retry once its workers have caught up, or raise its limit."
    )

    package static let timedOut = ProblemType(
        "timed-out",
        .gatewayTimeout,
        "The request timed out",
        means: "The request exceeded `--request-timeout`, or the connection to the primary was lost. A write may or "
            + "may not have been stored: `outcome` is `unknown`.",
        remedy: "Retry a read. Retry a write with the same `Idempotency-Key`. If the write had no key, first check "
            + "whether the message was stored."
    )

    static let storageFailure = ProblemType(
        "storage-failure",
        .internalServerError,
        "Storage failure",
        means: "The node failed to read messages from its disk, and logged the cause.",
        remedy: "Use another node. Operators: check the disk and the node's log output."
    )

    package static let backupInProgress = ProblemType(
        "backup-in-progress",
        .tooManyRequests,
        "Another backup is in progress",
        means: "A node serves one backup at a time, to limit the load on its disk.",
        remedy: "Retry when the other backup has finished, or use another node."
    )
}
