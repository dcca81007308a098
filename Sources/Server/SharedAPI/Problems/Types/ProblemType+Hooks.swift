import HTTPTypes

/// Incoming webhooks.
extension ProblemType {
    package static let noSuchHook = ProblemType(
        "no-such-hook",
        .notFound,
        "No such hook",
        means: "No hook has this name.",
        remedy: "Create it with `PUT /hooks/NAME`. `GET /hooks` lists the existing ones."
    )

    package static let signatureInvalid = ProblemType(
        "signature-invalid",
        .unauthorized,
        "Invalid signature",
        means: "The webhook's signature is missing, matches none of the hook's secrets, or has a time that is more "
            + "than five minutes from the cluster's. Nothing was stored.",
        remedy: "Give the hook the provider's secret, and check that no proxy changes the body. `GET /hooks/NAME` "
            + "shows the last cause."
    )
}
