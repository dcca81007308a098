package import Node

// The problems of `/status` are explained like errors, even those that no request is answered with.
extension ReplicaStatus.Problem.Name {
    /// What it means and what to do, in Markdown. If there is an error with the same name, its page serves both.
    package var page: String {
        ProblemType(rawValue: rawValue)?.page ?? text.text(at: "/problems/\(rawValue)", "in `problems` of `/status`")
    }

    private var text: ProblemPage {
        switch self {
        case .degraded:
            ProblemPage(
                title: "The primary works without its backup",
                meaning: "The backup of a pair with a witness is away, hangs or can't keep up, for longer than "
                    + "`--degrade-after`. The primary goes on with the witness's vote. It alone has the newest "
                    + "messages, and says so in each reply (`Durability: fsync; copies=1`). Requests for two copies "
                    + "(`copies=2`, or `--min-copies 2` on the node) get 503. If the primary is lost now, the "
                    + "cluster waits for it, so that nothing acknowledged is lost.",
                remedy: "Bring the backup back. It catches up by itself, and the replies say `copies=2` again."
            )
        case .memberUnreachable:
            ProblemPage(
                title: "A member does not answer",
                meaning: "The primary can't reach a member of the cluster. There is one copy fewer; or, if "
                    + "the member is the witness, nobody can take over if another member is lost as well.",
                remedy: "Start the member, or mend the network between the two. It catches up by itself."
            )
        case .mixedVersions:
            ProblemPage(
                title: "Some nodes run an earlier version",
                meaning: "A cluster is upgraded node by node, and works meanwhile. New features are used only once "
                    + "every member runs a version that knows them.",
                remedy: "Stop the nodes named in `detail` one after the other, and start them with the new version."
            )
        case .clockOff:
            ProblemPage(
                title: "The clock of a machine is wrong",
                meaning: "The wall clock of this node differs from most members' by more than `--max-clock-offset`. "
                    + "The node dates messages by the others' clocks, hands over if it is the primary, and leads "
                    + "only if nobody else can. While it leads, no message is removed for its age. With only two "
                    + "clocks, nobody can tell which one is right.",
                remedy: "Have every machine set its clock by the network: `apt install chrony`, or "
                    + "`timedatectl set-ntp true` for systemd-timesyncd. `timedatectl` shows whether it does."
            )
        case .differentMembers:
            ProblemPage(
                title: "The nodes list different members",
                meaning:
                    "A cluster forms once, of nodes that were all started with the same `--voter` and `--witness` "
                    + "list, in the same order. `detail` says which one was not.",
                remedy: "Start every node with the same list."
            )
        case .joining:
            ProblemPage(
                title: "The node waits to join",
                meaning: "The node was started with `--join`, and asks a cluster to admit it. `detail` has "
                    + "the answer.",
                remedy:
                    "If it lasts, look at `detail`: start a node at that URL, or remove the member that has this name."
            )
        case .diskFilling:
            ProblemPage(
                title: "The disk will soon be full",
                meaning: "Nine tenths of the room for this node's log are used, or only a few megabytes are "
                    + "left. Once the disk is full, messages are refused with 507.",
                remedy:
                    "Make room, or have the cluster keep messages for less long: `tandem retention set`. That works "
                    + "on a full disk too."
            )
        case .noReserve:
            ProblemPage(
                title: "The room kept for emergencies is missing",
                meaning: "A node keeps an empty file (`--reserve`, 1 MiB), whose room it needs for the small writes "
                    + "that free a full disk. There was no room to make it, or it has been used.",
                remedy: "Make room on the disk of that node, and restart it."
            )
        case .diskFull, .forming, .historyDiffers, .indexing, .noPrimary, .notAMember, .overloaded, .promotedApart,
            .repairing:
            preconditionFailure("\(rawValue) is an error with a page of its own")
        }
    }
}
