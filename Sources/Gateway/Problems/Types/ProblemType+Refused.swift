import HTTPTypes

/// Requests that can be read, but not carried out.
extension ProblemType {
    static let invalidBody = ProblemType(
        "invalid-body",
        .unprocessableContent,
        "The body is invalid",
        means: "The body is JSON but not an object (or an array of them), a malformed form, or not UTF-8.",
        remedy: "Send one object: to `/messages`, for example, "
            + "`{\"sender\":\"alice\",\"recipient\":\"bob\",\"content\":\"hello\"}`."
    )

    static let invalidField = ProblemType(
        "invalid-field",
        .unprocessableContent,
        "A field is not valid",
        means: "The field of the body named in `field` is missing, has the wrong type, is too long, is given twice, "
            + "is set by the server, or does not exist.",
        remedy: "`detail` says which. In a message, `sender` and `recipient` have 1 to 256 bytes and no control "
            + "characters; `content` is any string up to `--max-message`; `id`, `timestamp` and `hlc` are the "
            + "server's."
    )

    static let keyReused = ProblemType(
        "key-reused",
        .unprocessableContent,
        "The key was used for something else",
        means: "Another request is already stored under this `Idempotency-Key`. A key stands for one request.",
        remedy: "Nothing was stored. Use another key for another message; repeat the same message unchanged, "
            + "byte for byte."
    )

    static let foreignPage = ProblemType(
        "foreign-page",
        .forbidden,
        "A web page elsewhere may not do this",
        means: "A browser sent this request for a page of another origin, and did not have to ask first. So any page "
            + "that its reader was lured to could send it.",
        remedy: "Send JSON from web pages, and have the operator allow their origin with `--cors-origin`."
    )

    static let tooManyCopies = ProblemType(
        "too-many-copies",
        .unprocessableContent,
        "More copies than voters",
        means: "`copies` asks for more copies than the cluster has members that can hold one (`limit`).",
        remedy: "Ask for fewer, or let the operator add voters."
    )

    static let conflictingParameters = ProblemType(
        "conflicting-parameters",
        .unprocessableContent,
        "The parameters exclude each other",
        means: "Each parameter of the URL is valid by itself, but not together with the others. `detail` says which "
            + "exclude each other.",
        remedy: "Leave one of them out."
    )

    static let preconditionFailed = ProblemType(
        "precondition-failed",
        .preconditionFailed,
        "A precondition failed",
        means: "The condition in `If-Match` or `If-None-Match` is false, so nothing was changed. Writable resources "
            + "have no entity tags: only `*` can match.",
        remedy: "Remove the header. To store a message at most once, use `Idempotency-Key`."
    )

    static let unknownHost = ProblemType(
        "unknown-host",
        .misdirectedRequest,
        "The node does not answer for this host",
        means: "The header field `Host` is neither an address nor a name of this node. Without this check, any web "
            + "page could use a node that its reader can reach (DNS rebinding).",
        remedy: "Use the node's address or its own name, or have the operator add the name with `--host`."
    )

    static let anotherCluster = ProblemType(
        "another-cluster",
        .misdirectedRequest,
        "The node belongs to another cluster",
        means: "The client names the cluster that it works with in the header field `Tandem-Cluster`, and this node "
            + "belongs to another one. The client was given URLs of both.",
        remedy: "Nothing was done. Give the client the URLs of one cluster; `cluster.id` of `GET /status` tells which "
            + "nodes belong together. If they should be one, a node may have lost its data directory and formed a "
            + "cluster of its own: start it with an empty directory, `--join` and `--rejoin`."
    )

    static let foreignPeer = ProblemType(
        "foreign-peer",
        .conflict,
        "Not a peer of this cluster",
        means: "Internal: the request names a cluster that this node is not in, or a member it does not know.",
        remedy: "Nothing for a client to do. Operators: check that every node lists the same members, and that no "
            + "node came back with another data directory."
    )
}
