import FoundationEssentials
import HTTPTypes
import TandemAPI
import TandemBroker
import TandemSecurity
import TandemSharedAPI

/// Requests and responses in the format of Standard Webhooks.
enum Webhook {
    static func headers(id: String, at time: Timestamp, body: [UInt8], keys: [[UInt8]]) -> HTTPFields {
        let content = Array("\(id).\(time.seconds).".utf8) + body
        let signatures = keys.map { "v1," + Data(Crypto.hmac(content, key: $0)).base64EncodedString() }
        var headers: HTTPFields = [.contentType: MediaType.json, .webhookID: id, .webhookTimestamp: "\(time.seconds)"]
        if !keys.isEmpty { headers[.webhookSignature] = signatures.joined(separator: " ") }
        return headers
    }

    /// The media type of bare content. Hooks and `header=Content-Type` keep the original one as an attribute.
    static func mediaType(ofContent message: Message) -> String {
        let kept = message.attributes["content-type"].flatMap { HTTPField.isValidValue($0) ? $0 : nil }
        return message.contentType ?? kept ?? "\(MediaType.text); charset=utf-8"
    }

    /// Parses `Retry-After`, as seconds or as an HTTP date, and limits it to between a second and a day.
    static func delay(retryAfter text: String, now: Timestamp) -> Duration? {
        RetryAfter.seconds(in: text, now: now).map { .seconds(min(max($0, 1), 86_400)) }
    }
}
