import HTTPTypes

/// Requests that can't be read.
extension ProblemType {
    static let badRequest = ProblemType(
        "bad-request",
        .badRequest,
        "The request is not valid HTTP",
        means: "The request line or the header fields break a rule of HTTP, or a gzip body is corrupt.",
        remedy: "`detail` names the rule. After an invalid request line or header, the server closes the connection."
    )

    static let emptyBody = ProblemType(
        "empty-body",
        .badRequest,
        "The request has no body",
        means: "A message is sent as JSON in the body of the request; this one had none.",
        remedy: "Send `{\"sender\":\"alice\",\"recipient\":\"bob\",\"content\":\"hello\"}`."
    )

    static let malformedJSON = ProblemType(
        "malformed-json",
        .badRequest,
        "The body is not JSON",
        means: "The body breaks a rule of RFC 8259. `detail` says where, with lines and columns counted from 1 and "
            + "columns in bytes.",
        remedy: "Correct the text there. Usual causes: a comma after the last member, single quotes, a line break in "
            + "a string, or text that is not UTF-8. A Windows shell may also have removed the quotes; then send a "
            + "file: `curl --data-binary @FILE`."
    )

    static let unknownParameter = ProblemType(
        "unknown-parameter",
        .badRequest,
        "Unknown query parameter",
        means: "The URL has a query parameter that this resource does not have. Ignoring it would be dangerous: with "
            + "a misspelt filter, you would get other people's messages.",
        remedy: "Use one of those in `allowed`."
    )

    static let invalidParameter = ProblemType(
        "invalid-parameter",
        .badRequest,
        "Invalid parameter",
        means: "The parameter of the URL named in `parameter` has an invalid value, or is given twice.",
        remedy: "Use a value that `detail` allows."
    )

    static let notSupportedYet = ProblemType(
        "not-supported-yet",
        .badRequest,
        "Not supported by this version",
        means: "The request asks for something that only a later version of Tandem can do. Ignoring it would break "
            + "what the request relies on.",
        remedy: "Send the request without it, or use a newer version; `GET /version` says which one answers."
    )

    static let invalidKey = ProblemType(
        "invalid-key",
        .badRequest,
        "The idempotency key is not valid",
        means:
            "The header field `Idempotency-Key` is empty, longer than 255 bytes, or has characters other than visible "
            + "ASCII ones and spaces.",
        remedy: "Use a random UUID, with or without quotes. Nothing was stored."
    )

    static let noSuchPath = ProblemType(
        "no-such-path",
        .notFound,
        "There is nothing at this path",
        means: "No resource has this path.",
        remedy: "The paths are listed in `/openapi.yaml`. They have no slash at the end."
    )

    static let noSuchMessage = ProblemType(
        "no-such-message",
        .notFound,
        "No message has this id",
        means: "The cluster holds no message under this id. Ids are places in the replicated log; other entries take "
            + "places too, so gaps are normal.",
        remedy: "Take ids from `Location`, from `id` or from a list. With `consistency=stale` the node may simply not "
            + "have the message yet: ask without it."
    )

    static let noLongerKept = ProblemType(
        "no-longer-kept",
        .gone,
        "The message is no longer kept",
        means: "The cluster keeps messages for a limited time, or up to a number or size (`GET /retention`), and has "
            + "removed what was asked for. In a list, messages between `after` and `firstId` are missing. If no "
            + "message ever had the id in `after`, the cluster has lost messages, and gives their ids to others.",
        remedy: "Go on with the first message that is left: `firstId`, or leave `after` out. To miss none, read more "
            + "often, or have the operator keep them for longer."
    )

    static let noSuchProblem = ProblemType(
        "no-such-problem",
        .notFound,
        "No problem has this name",
        means: "This version has no problem type of that name.",
        remedy: "The names are listed in `/openapi.yaml`."
    )

    static let methodNotAllowed = ProblemType(
        "method-not-allowed",
        .methodNotAllowed,
        "The resource does not have this method",
        means: "The path exists, but not with this method.",
        remedy: "Use one of those in the header field `Allow`."
    )

    static let notAcceptable = ProblemType(
        "not-acceptable",
        .notAcceptable,
        "No acceptable form",
        means: "The header field `Accept` rules out every form in which this resource can be sent.",
        remedy: "Accept `application/json`, or leave `Accept` out."
    )

    static let unsupportedMediaType = ProblemType(
        "unsupported-media-type",
        .unsupportedMediaType,
        "The body is of another type",
        means: "The header field `Content-Type` is missing, or names a type or a charset that this resource does not "
            + "accept; text must be UTF-8. Or its `Content-Encoding` is not supported.",
        remedy: "Set `Content-Type: application/json`, or what `detail` names."
    )
}
