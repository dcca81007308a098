import HTTPTypes

/// Malformed requests.
extension ProblemType {
    package static let badRequest = ProblemType(
        "bad-request",
        .badRequest,
        "The request is malformed",
        means: "The request line or a header is malformed, or a gzip body is corrupt.",
        remedy: "Fix the error in `detail`. After a malformed request line or header, the server closes the connection."
    )

    static let emptyBody = ProblemType(
        "empty-body",
        .badRequest,
        "The request has no body",
        means: "This endpoint requires a request body.",
        remedy: "Send `{\"sender\":\"alice\",\"recipient\":\"bob\",\"content\":\"hello\"}`."
    )

    static let malformedJSON = ProblemType(
        "malformed-json",
        .badRequest,
        "The body is not JSON",
        means: "The body violates RFC 8259. `detail` gives the line and byte column, both counted from 1.",
        remedy: "Check for a trailing comma, single quotes, a line break in a string, or invalid UTF-8. If a Windows "
            + "shell removed the quotes, send a file: `curl --data-binary @FILE`."
    )

    package static let unknownParameter = ProblemType(
        "unknown-parameter",
        .badRequest,
        "Unknown query parameter",
        means: "The endpoint does not support this query parameter. Unknown parameters are rejected because a "
            + "misspelled filter would return other recipients' messages.",
        remedy: "Use a parameter listed in `allowed`."
    )

    package static let invalidParameter = ProblemType(
        "invalid-parameter",
        .badRequest,
        "Invalid parameter",
        means: "The URL parameter named in `parameter` is duplicated or has an invalid value.",
        remedy: "See `detail` for the valid values."
    )

    package static let notSupportedYet = ProblemType(
        "not-supported-yet",
        .badRequest,
        "Not supported by this version",
        means: "The request uses a feature that requires a newer version of Tandem.",
        remedy: "Omit the feature, or upgrade every node. `GET /version` returns a node's version."
    )

    package static let invalidKey = ProblemType(
        "invalid-key",
        .badRequest,
        "Invalid idempotency key",
        means:
            "The `Idempotency-Key` header must be 1 to 255 printable ASCII characters.",
        remedy: "Use a random UUID, with or without quotes. Nothing was stored."
    )

    package static let noSuchPath = ProblemType(
        "no-such-path",
        .notFound,
        "Path not found",
        means: "No endpoint matches this path.",
        remedy: "See `/openapi.yaml` for the endpoints. Paths have no trailing slash."
    )

    package static let noSuchMessage = ProblemType(
        "no-such-message",
        .notFound,
        "Message not found",
        means: "No message has this id. Ids are indexes in a log that also has internal entries, so gaps are normal.",
        remedy: "Use an id from a response. A lagging node may not have the message yet: omit `consistency=stale`."
    )

    static let noLongerKept = ProblemType(
        "no-longer-kept",
        .gone,
        "The message is no longer kept",
        means: "The message expired, was deleted, was removed by retention (`GET /retention`), or was lost in a "
            + "restore, a salvage or a forced promotion. For a list, messages between `after` and `firstId` are gone. "
            + "If `after` is beyond the end of the log, that message was lost, or belongs to another cluster.",
        remedy: "Set `after` to `firstId` minus 1, or omit it. If retention caused the gap, read more often or keep "
            + "messages longer."
    )

    static let noSuchProblem = ProblemType(
        "no-such-problem",
        .notFound,
        "Problem type not found",
        means: "This version has no problem type of that name.",
        remedy: "The names are listed in `/openapi.yaml`."
    )

    static let methodNotAllowed = ProblemType(
        "method-not-allowed",
        .methodNotAllowed,
        "Method not allowed",
        means: "The endpoint does not support this HTTP method.",
        remedy: "Use a method listed in the `Allow` header."
    )

    static let unsupportedMediaType = ProblemType(
        "unsupported-media-type",
        .unsupportedMediaType,
        "Unsupported media type",
        means: "`Content-Type` is missing, or the type, charset or `Content-Encoding` is unsupported. Text must be "
            + "UTF-8.",
        remedy: "Set `Content-Type: application/json`, or follow the instructions in `detail`."
    )
}
