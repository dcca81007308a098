/// A message from which a job was moved to `deadTo`. A deletion of that message or of its recipient finds the job by
/// this, even if compaction has removed the copies in between.
package struct JobOrigin: Hashable, Sendable {
    /// How many earlier origins a message keeps, beginning with the first. Queues can pass a job around in a circle.
    package static let countMax: Int = 4

    package let id: UInt64
    package let scheduled: UInt64?
    package let recipient: ExactText

    package init(id: UInt64, scheduled: UInt64?, recipient: ExactText) {
        self.id = id
        self.scheduled = scheduled
        self.recipient = recipient
    }

    /// The ids under which a client may know the message.
    package var ids: [UInt64] { scheduled.map { [id, $0] } ?? [id] }
}

extension Message {
    /// The messages from which this one's job was moved to `deadTo`, oldest first.
    package var origins: [JobOrigin] {
        let latest = dead.map { JobOrigin(id: $0.id, scheduled: $0.scheduled, recipient: ExactText($0.recipient)) }
        return extras.fields.earlierOrigins + (latest.map { [$0] } ?? [])
    }
}
