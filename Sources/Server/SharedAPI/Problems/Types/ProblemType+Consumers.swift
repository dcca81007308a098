import HTTPTypes

/// Consumers and scheduled messages.
extension ProblemType {
    package static let noSuchConsumer = ProblemType(
        "no-such-consumer",
        .notFound,
        "No such consumer",
        means: "No consumer has this name, or the token lacks a `read`, `work` or `receive` scope for it.",
        remedy: "Create it with `PUT /consumers/NAME`. `GET /consumers` lists the existing ones."
    )

    package static let noSuchRecurring = ProblemType(
        "no-such-recurring-message",
        .notFound,
        "No such recurring message",
        means: "No recurring message has this name, or the token may not use it.",
        remedy: "Create it with `PUT /recurring/NAME`. `GET /recurring` lists the existing ones."
    )

    package static let consumerDiffers = ProblemType(
        "consumer-differs",
        .conflict,
        "The consumer has another filter",
        means: "A consumer with this name exists, and has another filter. `PUT` can't change a filter.",
        remedy: "Repeat the existing filter, choose another name, or change the filter with `PATCH /consumers/NAME`. "
            + "A gateway can't change a filter."
    )

    package static let positionDiffers = ProblemType(
        "position-differs",
        .conflict,
        "The consumer has another position",
        means: "`from` is not the consumer's position. Another client, or an earlier attempt, has moved it.",
        remedy: "Nothing was stored. Read again from the current position."
    )

    package static let leaseLost = ProblemType(
        "lease-lost",
        .conflict,
        "Lease lost",
        means: "The leases in `leases` are no longer valid: their messages were leased again or are already handled, "
            + "or the consumer was moved.",
        remedy: "Nothing changed. Repeat the request without these leases. If jobs outlast their leases, extend the "
            + "leases while you work, or raise the consumer's `lease`."
    )

    package static let stateFull = ProblemType(
        "state-full",
        diskFull.status,
        "The consumer state is full",
        means: "Consumers, their open messages, scheduled messages and deletions together use 80 MiB or more. "
            + "Or the scheduled, recurring or deleted messages have reached the limit that `detail` names.",
        remedy: "Remove unused consumers, discard dead letters, or remove scheduled or recurring messages. "
            + "Compaction frees the space of deletions, so wait and retry those."
    )
}
