import TandemAPI

// Each problem in `/status` has an explanation page, even if it is never an error response.
extension StatusProblemName {
    /// The explanation page, in Markdown. An error with the same name shares its page.
    var page: String {
        let list = isNotice ? "notices" : "problems"
        return ProblemType(rawValue: rawValue)?.page
            ?? text.text(at: "/problems/\(rawValue)", "in `\(list)` of `/status`")
    }

    private var text: ProblemPage {
        switch self {
        case .degraded:
            ProblemPage(
                title: "The primary is running without its backup",
                meaning: "In a pair with a witness, the backup has been unreachable or lagging for longer than "
                    + "`--degrade-after`. The primary commits with the witness's vote and has the only copy of new "
                    + "messages (`Durability: fsync; copies=1`). Writes that require two copies (`copies=2` or "
                    + "`--min-copies 2`) fail with 503. If the primary fails now, the cluster waits for it to avoid "
                    + "losing acknowledged messages.",
                remedy: "Start the backup, or free space on its disk. It catches up automatically, and responses "
                    + "report `copies=2` again."
            )
        case .memberUnreachable:
            ProblemPage(
                title: "A member is unreachable",
                meaning: "The primary can't reach a member, so messages have one copy fewer. If the member is the "
                    + "witness, the cluster can't survive another failure.",
                remedy: "Start the member or fix the network. If it is running, check with `tandem status` whether its "
                    + "disk hangs. The member catches up automatically."
            )
        case .mixedVersions:
            ProblemPage(
                title: "Some nodes run an older version",
                meaning: "The cluster stays available during a rolling upgrade from the last release. Data in a format "
                    + "before 8 takes no writes until a majority of the voters supports format 8.",
                remedy: "Restart the nodes listed in `detail` with the new version and without `--max-format`, one at "
                    + "a time."
            )
        case .formatHeld:
            ProblemPage(
                title: "The data format is held",
                meaning: "This node has `--max-format`, so the cluster does not change to a later data format. The "
                    + "earlier version can still open its data, and features of later formats are disabled.",
                remedy: "When you no longer need to roll back, restart each node without `--max-format`."
            )
        case .clockOff:
            ProblemPage(
                title: "Clock skew detected",
                meaning: "This node's clock differs from the majority's by more than `--max-clock-offset`. The node "
                    + "takes timestamps from its peers' clocks, transfers leadership, and leads only if no other node "
                    + "can. While it leads, age-based retention is paused. With only two nodes, the cluster can't "
                    + "determine which clock is wrong.",
                remedy: "Enable NTP on every machine: `apt install chrony`, or `timedatectl set-ntp true` for "
                    + "systemd-timesyncd. Verify with `timedatectl`."
            )
        case .differentMembers:
            ProblemPage(
                title: "The listed members don't form one cluster",
                meaning:
                    "To bootstrap a cluster, all nodes need the same `--voter` and `--witness` options in the same "
                    + "order. Nodes with the same options are separate clusters if a backup was restored on each of "
                    + "them. `detail` identifies the nodes.",
                remedy:
                    "Start every node with the same list. After a restore, keep one node, and start the others with "
                    + "empty data directories and `--join`."
            )
        case .promoting:
            ProblemPage(
                title: "The node is being promoted",
                meaning:
                    "A forced promotion may lose messages, so the node copies its log to continue with far greater "
                    + "ids. This takes longer the more messages it stores.",
                remedy: "Wait until the node is the primary. If the promotion fails, the node's log has the reason."
            )
        case .joining:
            ProblemPage(
                title: "The node is waiting to join",
                meaning: "The node was started with `--join` and is not admitted yet. `detail` has the last response.",
                remedy:
                    "If this persists, check `detail`: start a node at that URL, or remove the conflicting member."
            )
        case .diskFilling:
            ProblemPage(
                title: "Disk space is low",
                meaning: "The log has used 90% of the available space, or fewer than two segments remain for "
                    + "messages. When the disk is full, writes fail with 507.",
                remedy:
                    "Free disk space, or reduce retention with `tandem retention set`, even on a full disk."
            )
        case .diskSlow:
            ProblemPage(
                title: "A disk is slow",
                meaning: "The recent writes to this node's log took 100 ms or more on average. Each request that needs "
                    + "this node's copy waits for such a write.",
                remedy: "Move other workloads off the disk, raise the volume's I/O limits, or use a faster disk. A "
                    + "primary transfers leadership by itself if that makes writes much faster."
            )
        case .diskStalled:
            ProblemPage(
                title: "A disk is not responding",
                meaning: "This node has been waiting for its disk for several seconds. If the other members can "
                    + "commit without it, it fails `/readyz`, ends the requests that wait for it, and forwards new "
                    + "ones to the primary. Otherwise writes time out.",
                remedy: "Check the volume and the kernel log (`dmesg`). The node catches up automatically when the "
                    + "disk responds. If the disk is lost, replace the node."
            )
        case .learnerWaiting:
            ProblemPage(
                title: "A learner is waiting to become a voter",
                meaning: "The member asks to become a voter, and the primary can't make it one yet. Until then, it "
                    + "counts towards no quorum. `detail` has the reason.",
                remedy: "Follow `detail`. The member keeps asking, and becomes a voter automatically."
            )
        case .memberDistant:
            ProblemPage(
                title: "A member is too far away for the election timeout",
                meaning: "A round trip to the member takes at least half of the election timeout. While the quorum "
                    + "depends on that member, a short delay causes an election, and elections can fail.",
                remedy: "Restart the nodes one at a time with an `--election-timeout` of five round trips or more."
            )
        case .replicationBlocked:
            ProblemPage(
                title: "The node could not replicate its entries",
                meaning: "This node stepped down as primary in the last 15 minutes, because its heartbeats arrived "
                    + "but its entries did not. Large requests that it forwards may fail too.",
                remedy: "Check that its network passes packets of the full MTU, and that no firewall or proxy drops "
                    + "large requests. To confirm the repair, run `tandem transfer` to this node."
            )
        case .memberStalled:
            ProblemPage(
                title: "A member has stopped storing entries",
                meaning: "The member answers the primary's heartbeats, but has stored no entry for five seconds. New "
                    + "messages have one copy fewer, and a pair without a witness can't commit them.",
                remedy: "If `detail` has an HTTP status, check any proxy between the nodes. Otherwise run "
                    + "`tandem status` to see whether the member's disk is stalled or full, and check the bandwidth "
                    + "of its link. The member catches up automatically."
            )
        case .noFaultTolerance:
            ProblemPage(
                title: "The cluster can't survive a failure",
                meaning: "The cluster has two voters and no witness, for example after the third was removed. A write "
                    + "needs both voters, so writes stop if either fails or restarts. Or the cluster has one member, "
                    + "although `--voter` lists more, for example because the node was first started without the list.",
                remedy: "Start another voter with `--join`, which keeps the cluster's messages. Two voters can "
                    + "instead get a witness, with `--join` and `--witness`."
            )
        case .oldSecretInUse:
            ProblemPage(
                title: "Clients still use the old secret",
                meaning: "A rotation has reached `tandem secret switch`, and this node has since accepted tokens of "
                    + "the old secret. `tandem secret drop` would lock their clients out. `detail` lists each subject "
                    + "for about an hour after its last request.",
                remedy: "Give each subject a new token, and each application a new key. Restart clients that read "
                    + "theirs only once."
            )
        case .noReserve:
            ProblemPage(
                title: "The disk reserve is missing",
                meaning: "A node preallocates a file (`--reserve`, 1 MiB) for the writes needed to recover from a full "
                    + "disk. The node has used this reserve, or had no space to create it.",
                remedy: "Free disk space on the node. It then recreates the file."
            )
        case .certificateExpiring:
            ProblemPage(
                title: "The TLS certificate is about to expire",
                meaning: "The certificate of `--tls-cert` expires within 14 days, has expired, or is not valid yet. "
                    + "Clients reject an expired certificate, and a node does not start with one. Replication does "
                    + "not use it.",
                remedy: "Renew the certificate and replace its files. The node reloads them within 2 seconds."
            )
        case .connectionsFull:
            ProblemPage(
                title: "All connections are in use",
                meaning: "This node has refused a connection in the last minute, because it was at its limit. Each "
                    + "stream and each long poll holds a connection. A low open file limit reduces the limit of "
                    + "`--connections-max`, which the node logs when it starts. A memory limit reduces its default.",
                remedy: "Raise `--connections-max`, the open file limit (`ulimit -n`, or `LimitNOFILE` under "
                    + "systemd) and any memory limit, or find the client that leaks connections."
            )
        case .credentialsUnreadable:
            ProblemPage(
                title: "A secret or certificate file is unusable",
                meaning: "The file of `--secret`, `--tls-cert` or `--tls-key` is missing, unreadable or invalid. The "
                    + "node uses the previous contents, but would fail to restart.",
                remedy: "Fix the file that `detail` names, and check that the node's user can read it."
            )
        case .providerUnavailable:
            ProblemPage(
                title: "The keys of an identity provider can't be refreshed",
                meaning: "The provider of an `--issuer` is unreachable, or its key set is invalid. The node keeps the "
                    + "last good keys, so it neither learns of new keys nor of withdrawn ones. Without keys, it "
                    + "rejects the provider's tokens.",
                remedy: "Fix the cause that `detail` names. The node retries every 5 seconds."
            )
        case .consumerStuck:
            ProblemPage(
                title: "A consumer can't make progress",
                meaning: "The consumer gets no new messages, because it has too many leased, waiting and dead ones: "
                    + "100,000, or more than its share of the consumer state. Or this node may not push to its URL, "
                    + "so its messages wait while this node is the primary.",
                remedy:
                    "Fix the workers, and redrive or discard the dead letters. Give every node the same `--push-to`."
            )
        case .hookKeyAsymmetric:
            ProblemPage(
                title: "A hook has an asymmetric key as its secret",
                meaning: "Hooks verify only signatures that are made with a shared secret. This node ignores a public "
                    + "key, such as `whpk_…`. Anyone who knows that key may have signed stored events.",
                remedy: "Give the hook the provider's shared secret, and check its messages for forged events."
            )
        case .recurringBlocked:
            ProblemPage(
                title: "A recurring message can't be stored",
                meaning: "A recurring message is due, but its recipient has reached a quota (`recipient-full`), the "
                    + "disks are full (`disk-full`), or the primary lacks its time zone (`zone-missing`). The primary "
                    + "retries every second. Other recurring messages are not delayed.",
                remedy: "Drain the recipient or raise its quota, free disk space, or install `tzdata` on every node."
            )
        case .stateFilling:
            ProblemPage(
                title: "The consumer state is nearly full",
                meaning: "Consumers, their open messages, scheduled messages and deletions share 80 MiB. When that is "
                    + "used, new consumers and scheduled messages fail with 507. `detail` names the largest part.",
                remedy: "Remove unused consumers, discard dead letters, or cancel scheduled messages."
            )
        case .subjectRefused:
            ProblemPage(
                title: "A limit is refusing a subject",
                meaning: "This node has refused the subject in `detail` for a rate, a daily allowance, or a share of "
                    + "the consumer state. The notice lasts until a minute after the subject could retry.",
                remedy: "Check `tandem usage --by rejections`. Raise the limit that `detail` names, or slow down or "
                    + "revoke the subject."
            )
        case .unhandledRemoved:
            ProblemPage(
                title: "Retention has removed unhandled messages",
                meaning:
                    "A consumer lost messages that it had not handled. Without `keep`, any limit or a filling disk "
                    + "can remove them. With `keep`, they exceeded a size limit of the policy or of a rule "
                    + "that has `whenFull: drop`. The node that was the primary "
                    + "reports this for an hour, or until it restarts.",
                remedy: "Add workers or disk space, set `keep`, raise the limit, or set `whenFull: refuse`. "
                    + "`tandem retention show` lists the limits. Send the lost messages again."
            )
        case .cleaningPaused:
            ProblemPage(
                title: "Compaction is paused",
                meaning: "To free old entries, the primary first copies their surviving messages to the end of the "
                    + "log. It can't while a pair runs without its backup, while a running backup or a lagging member "
                    + "needs the old entries, or while the disks have no space for the copies.",
                remedy: "Remove the obstacle that `detail` names. Compaction resumes automatically."
            )
        case .erasureOverdue:
            ProblemPage(
                title: "Erasure is overdue",
                meaning: "The policy has `eraseWithin`, and this node still has log entries that should have been "
                    + "deleted by now. They may contain removed messages.",
                remedy: "Check the primary for `cleaning-paused`, and let running backups finish. If a pass over the "
                    + "live data takes too long, raise the time with `tandem retention set --erase-within`."
            )
        case .keepHoldsLog:
            ProblemPage(
                title: "Consumers with keep hold the whole log",
                meaning: "This cluster had a retention policy and a consumer with `keep` before it was upgraded. "
                    + "One unhandled message keeps all later messages of every recipient from the policy's "
                    + "`maxAge` and `maxMessages`.",
                remedy: "Run `tandem retention set --keep messages`, so that each consumer protects only its own "
                    + "messages. The policy then removes the others. To continue as before without this notice, run "
                    + "`tandem retention set --keep log`."
            )
        case .rulesPaused:
            ProblemPage(
                title: "Retention rules are paused",
                meaning: "A paused rule removes and refuses nothing, so its recipients can fill the disk. A restore "
                    + "pauses all rules, and `tandem apply` does not resume them.",
                remedy: "Check that their limits would remove nothing that you need. Then run "
                    + "`tandem retention rule resume --all`, or remove the rules."
            )
        case .secretDiffers:
            ProblemPage(
                title: "A peer has a different secret",
                meaning: "This node and a peer do not accept each other's certificates, so they can't replicate or "
                    + "vote. They have different secrets, or one missed a step of a rotation.",
                remedy: "Compare `security.generations` in `/status`, and copy the current secret file to every node."
            )
        case .diskFull, .forming, .historyDiffers, .indexing, .noPrimary, .notAMember, .overloaded, .promotedApart,
            .recipientFull, .repairing, .stateFull:
            preconditionFailure("\(rawValue) is an error with a page of its own")
        }
    }
}
