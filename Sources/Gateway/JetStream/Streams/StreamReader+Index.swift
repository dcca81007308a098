import TandemThreads

/// Proves that a mailbox is idle from the index in which NATS keeps each subject's last sequence number.
///
/// NATS keeps the index of a file in memory for two minutes after its last use, and the messages only for seconds.
extension StreamReader {
    private static let indexTimeout: Duration = .milliseconds(500)

    /// Whether the subject is proven to have no message from `sequence` through `end`.
    ///
    /// Any replica or mirror may answer. Only the status 204 as the first reply is a proof: that server has found the
    /// subject's last message before `sequence`. "404 No Results" is none. NATS also sends it if the last message was
    /// deleted with its file, and so does a mirror whose limits have deleted the mailbox.
    func indexLacks(_ subject: String, from sequence: UInt64, through end: UInt64) async -> Bool {
        let deadline: MonotonicInstant = .now + Self.indexTimeout
        // The reply can be a message that has just arrived. The stream's strict limit would let one stuck replica
        // delay the reads from the leader.
        let permit: LargeReplyLimit.Release? = await withCheckedContinuation { continuation in
            largeReplies.acquire(until: deadline) { continuation.resume(returning: $0) }
        }
        guard let release = permit else { return false }
        let body = Array(#"{"multi_last":["\#(subject)"],"seq":\#(sequence)}"#.utf8)
        // The server that answers can be older than the leader.
        let headers = [ServerVersions.indexErrorsRequired]
        let reply: (bytes: Int, checkedThrough: UInt64?)? = await withCheckedContinuation { continuation in
            client.request(partition.directGet, body, headers: headers, until: deadline) { result in
                continuation.resume(returning: (try? result.get()).map { ($0.data.count, Self.checkedThrough($0)) })
            }
        }
        release(reply?.bytes ?? 0)
        guard let checkedThrough = reply?.checkedThrough else { return false }
        // A replica may be behind.
        return checkedThrough >= end
    }

    /// The last sequence number of the server that has found no message; nil for any other reply.
    private static func checkedThrough(_ reply: NATSMessage) -> UInt64? {
        // A stored message can have any headers, but only a status lacks this one.
        guard reply.header("Nats-Stream") == nil, reply.header("Status") == "204",
            reply.header("Nats-Last-Sequence") == "0"
        else { return nil }
        return reply.header("Nats-UpTo-Sequence").flatMap { UInt64($0) }
    }
}
