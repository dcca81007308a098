import Messaging

/// A result is a message with the content `{"value":…}`, which the ack stores for a recipient of its own.
enum JobResult {
    struct Content<Value: Decodable>: Decodable {
        let value: Value
    }

    /// A job that has this attribute gets a result. The value is the result's lifetime.
    static let attribute = "tandem-result"

    static func recipient(queue: String, job: UInt64) -> String { "\(queue).results.\(job)" }

    /// The messages to send with a job's ack. A failure is final, because a retry would repeat the handler's effects.
    static func messages(for value: some Encodable, of job: Message, queue: String) throws -> [OutgoingMessage] {
        guard let lifetime = job.attributes[attribute] else { return [] }
        guard let expires = Expiry(lenient: lifetime) else {
            throw TandemConsumer.Failure("the attribute \(attribute) must be a duration such as 1d", dead: true)
        }
        do throws(TandemError) {
            let recipient = recipient(queue: queue, job: job.jobID)
            var result = try OutgoingMessage(sender: queue, recipient: recipient, value: ["value": value])
            result.expires = expires
            return [result]
        } catch {
            throw TandemConsumer.Failure("the handler's result is invalid: \(error.message)", dead: true)
        }
    }
}
