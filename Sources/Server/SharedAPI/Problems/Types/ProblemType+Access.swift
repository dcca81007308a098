import HTTPTypes

/// Authentication, authorization and limits.
extension ProblemType {
    package static let tokenMissing = ProblemType(
        "token-missing",
        .unauthorized,
        "Token required",
        means: "This node runs with `--secret`, and the request has no token.",
        remedy: "Send `Authorization: Bearer TOKEN`. `tandem token new` creates a token. Clients that can't set a "
            + "header can add `access_token=TOKEN` to the URL of `/messages`."
    )

    static let tokenInvalid = ProblemType(
        "token-invalid",
        .unauthorized,
        "Invalid token",
        means: "The token is malformed, has an invalid claim, or was not signed for this cluster. `detail` says which.",
        remedy: "Use a JWT with the algorithm HS256 and the claims `iss`, `sub`, `iat`, `exp` and `scope`. Sign it "
            + "with the text that `tandem token key ISSUER` prints. Keys change when the secret is rotated. An "
            + "identity provider's token needs the `iss` of an `--issuer`, and the `aud` of an `--audience`."
    )

    package static let tokenExpired = ProblemType(
        "token-expired",
        .unauthorized,
        "Token expired",
        means: "The time in the token's `exp` claim has passed.",
        remedy: "Retry with a new token. Resume a stream with `Last-Event-ID` or the parameter `lastEventId`."
    )

    package static let tokenRevoked = ProblemType(
        "token-revoked",
        .unauthorized,
        "Token revoked",
        means: "The token's subject was revoked after the token was issued, or its issuer was revoked.",
        remedy: "Get a new token. A revoked issuer needs a new name and key. `GET /revocations` lists the revocations."
    )

    package static let tlsRequired = ProblemType(
        "tls-required",
        .forbidden,
        "TLS required",
        means: "This node runs with `--secret`, and the request used plain HTTP.",
        remedy: "Use `https://` on the same port. If a proxy terminates TLS, start the node with `--proxy CIDR`. "
            + "Revoke any token that was sent over an untrusted network."
    )

    static let peersOnly = ProblemType(
        "peers-only",
        .forbidden,
        "Reserved for nodes",
        means: "The path is internal to the cluster, and the connection has no node certificate.",
        remedy: "Start every node with the same `--secret` file. While you secure a running cluster, keep "
            + "`--insecure` until all nodes have the secret."
    )

    static let scopeMissing = ProblemType(
        "scope-missing",
        .forbidden,
        "Insufficient scope",
        means: "The token is valid, but does not permit this request. `detail` names the weakest scope that does, "
            + "and `scope` may name a wider one. If `field` is `recipient`, the token may not send to that recipient.",
        remedy: "Grant the scope in `detail`, unless it is another user's. To read with `read:NAME` or `receive:NAME`, "
            + "add `recipient=NAME`; with `sent:NAME`, add `sender=NAME`; with both, add `participant=NAME`."
    )

    static let rateLimited = ProblemType(
        "rate-limited",
        .tooManyRequests,
        "Limit exceeded",
        means: "The token's subject or issuer has exceeded a request rate, a daily allowance, or its number of "
            + "streams, consumers, open messages or revocations. Or batches with a `key` in each message have used "
            + "their share of the keys. The `RateLimit` header names the limit.",
        remedy: "Retry after `Retry-After` seconds. To allow more, set the token's `rate` or `tandem_quota` claim, or "
            + "raise `--rate`, `--rate-per-issuer`, `--streams-per-subject`, `--quota-per-subject` or "
            + "`--quota-per-issuer`."
    )
}
