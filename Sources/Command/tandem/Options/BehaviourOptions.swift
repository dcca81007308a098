import ArgumentParser
import TandemCommandSupport
import TandemSharedAPI

extension APIConfiguration.NotPrimaryMode: ExpressibleByArgument {}

/// Timeouts, and the guarantees given to clients.
struct BehaviourOptions: ParsableArguments {
    @Option(
        name: .customLong("heartbeat"),
        "Interval between the primary's heartbeats.",
        default: "50ms, or --election-timeout / 3 if shorter"
    )
    var givenHeartbeat: Duration?

    @Option(
        name: .customLong("idle-heartbeat"),
        """
        Heartbeat interval after 2 seconds without reads or writes. Higher values delay the detection of a hung \
        primary. At most 500ms, or --heartbeat if that is longer.
        """,
        default: "4 x --heartbeat, capped at 200ms, but at least --heartbeat"
    )
    var givenIdleHeartbeat: Duration?

    @Option(
        name: .customLong("election-timeout"),
        """
        Time without a heartbeat before a backup node starts an election, randomized up to twice this value. Must be \
        at least twice --heartbeat.
        """,
        default: "500ms, or --degrade-after if shorter, but at least 150ms and 3 x --heartbeat"
    )
    var givenElectionTimeout: Duration?

    @Option(
        name: .customLong("degrade-after"),
        """
        With a witness: how long the primary waits for the backup node before it continues in degraded mode, with \
        copies=1. Must be at least --election-timeout.
        """,
        default: "1s, or 2 x --election-timeout if longer"
    )
    var givenDegradeAfter: Duration?

    @Option(
        name: .customLong("hold"),
        "How long a request waits for a primary before it fails with 503.",
        default: "2s, or --request-timeout if shorter"
    )
    var givenHold: Duration?

    @Option(
        name: .customLong("request-timeout"),
        "Total time before a request fails with 504 (outcome unknown).",
        default: "5s, or --hold + 3s if longer"
    )
    var givenRequestTimeout: Duration?

    @Option("How a backup node handles requests that require the primary.", valueName: "rule")
    var notPrimary = APIConfiguration.NotPrimaryMode.forward

    @Option(
        """
        Minimum number of nodes that must store a message before it is acknowledged. Writes fail with 503 while \
        fewer are available. A new cluster with a witness requires it: 2 rejects writes while a data node is down, and \
        1 continues with one copy. Use the same value on all nodes. (default: 1)
        """,
        valueName: "count"
    )
    var minCopies: Int?

    @Flag(
        help: """
            Accept the SQS queue attributes for policies and encryption. Tandem stores and returns them, but does not \
            enforce them.
            """
    )
    var sqsStoreAttributes = false

    @Option(
        """
        Give new SQS queues the setting removeHandled: deleted messages are removed once they are this old, and \
        DeleteQueue frees a queue's messages.
        """,
        default: "0s"
    )
    var sqsRemoveHandled: Duration = .zero

    @Option(
        """
        Maximum clock offset from the majority of members. Above it, the node takes timestamps from its peers' \
        clocks, transfers leadership and suspends age-based retention.
        """,
        default: "500ms"
    )
    var maxClockOffset = Duration.milliseconds(500)

    @Option(
        """
        Keep the cluster from changing to a data format above this one, so that you can roll an upgrade back. \
        cluster.format in /status shows the format in use.
        """,
        default: "no limit"
    )
    var maxFormat: FormatLimit?

    // Unset durations are derived from the given ones, so that each option can be set alone.

    var heartbeat: Duration {
        givenHeartbeat ?? min(.milliseconds(50), (givenElectionTimeout ?? .milliseconds(150)) / 3)
    }

    var idleHeartbeat: Duration { givenIdleHeartbeat ?? max(heartbeat, min(heartbeat * 4, .milliseconds(200))) }

    var electionTimeout: Duration {
        if let givenElectionTimeout { return givenElectionTimeout }
        let usual = Duration.milliseconds(500)
        // Released versions accept a --degrade-after from 150ms on, and the timeout must not exceed it.
        return max(.milliseconds(150), heartbeat * 3, min(usual, givenDegradeAfter ?? usual))
    }

    var degradeAfter: Duration { givenDegradeAfter ?? max(.seconds(1), electionTimeout * 2) }

    var hold: Duration { givenHold ?? min(.seconds(2), requestTimeout) }

    var requestTimeout: Duration {
        givenRequestTimeout ?? max(.seconds(5), (givenHold ?? .zero) + .seconds(3))
    }

    func validate() throws {
        if heartbeat <= .zero { throw ValidationError("--heartbeat must be greater than zero.") }
        if idleHeartbeat < heartbeat { throw ValidationError("--idle-heartbeat can't be shorter than --heartbeat.") }
        if idleHeartbeat > max(heartbeat, .milliseconds(500)) {
            throw ValidationError("--idle-heartbeat must be at most 500ms, or equal to --heartbeat.")
        }
        if electionTimeout < heartbeat * 2 {
            throw ValidationError("--election-timeout must be at least twice --heartbeat.")
        }
        if degradeAfter < electionTimeout {
            throw ValidationError(
                "--degrade-after can't be shorter than --election-timeout, which is \(electionTimeout.text)."
            )
        }
        if requestTimeout <= .zero { throw ValidationError("--request-timeout must be greater than zero.") }
        if hold > requestTimeout { throw ValidationError("--hold can't be longer than --request-timeout.") }
        if maxClockOffset < .milliseconds(10) { throw ValidationError("--max-clock-offset must be at least 10ms.") }
        if !(1...9).contains(minCopies ?? 1) { throw ValidationError("--min-copies must be between 1 and 9.") }
    }
}
