import HTTPTypes

/// Retention rules and disk usage.
extension ProblemType {
    package static let noSuchRule = ProblemType(
        "no-such-rule",
        .notFound,
        "No such rule",
        means: "No retention rule has this name.",
        remedy: "`GET /retention/rules` lists the existing rules."
    )

    package static let measuring = ProblemType(
        "measuring",
        .serviceUnavailable,
        "Disk usage is not measured yet",
        means: "A new primary reads its whole log once to find which recipients use the disk.",
        remedy: "Retry after `Retry-After` seconds. The time that it takes grows with the size of the log."
    )
}
