import Messaging
import TandemHTTPTransport

/// A result is a message with the content `{"value":…}`, which the ack stores for a recipient of its own.
enum JobResult {
    struct Content<Value: Decodable>: Decodable {
        let value: Value
    }

    /// What a full gateway stores instead of a result.
    struct Marker: Decodable {
        let omitted: String
    }

    /// A job that has this attribute gets a result. The value is the result's lifetime.
    static let attribute = "tandem-result"

    static func recipient(queue: String, job: UInt64) -> String { "\(queue).results.\(job)" }

    /// Stores a result on a gateway. A reused key means that it has an earlier run's result, or a marker.
    static func store(_ result: OutgoingMessage, with client: TandemClient) async throws(TandemError) {
        do throws(TandemError) {
            _ = try await client.send(result, idempotencyKey: String(result.recipient.percentEncoded().suffix(255)))
        } catch {
            guard error.problem?.name == "key-reused" else { throw error }
        }
    }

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
