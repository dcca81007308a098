import FoundationEssentials
import HTTPTypes
import Synchronization
package import TandemBroker
package import TandemConsumers
package import TandemHTTPTransport
import TandemSharedAPI

/// Counts webhook requests, and keeps each push consumer's last success and failure while this node is the primary.
package final class PushHistory: Sendable {
    struct Latest: Sendable {
        /// Distinguishes the consumer from a removed one of the same name.
        fileprivate let created: HybridTimestamp
        var success: PushAttempt?
        var failure: PushAttempt?
    }

    private let latest: Mutex<[ExactText: Latest]> = Mutex([:])
    private let totals = Mutex((succeeded: 0, failed: 0))

    subscript(consumer: Consumer) -> Latest? {
        latest.withLock { $0[consumer.name] }.flatMap { $0.created == consumer.created ? $0 : nil }
    }

    package func record(_ attempt: PushAttempt, of consumer: Consumer) {
        var entry = self[consumer] ?? Latest(created: consumer.created)
        if attempt.failure == nil {
            entry.success = attempt
            totals.withLock { $0.succeeded += 1 }
        } else {
            entry.failure = attempt
            totals.withLock { $0.failed += 1 }
        }
        latest.withLock { $0[consumer.name] = entry }
    }

    package func forget(allExcept isKept: (ExactText) -> Bool) { latest.withLock { $0 = $0.filter { isKept($0.key) } } }

    func add(to metrics: inout MetricsText) {
        let (succeeded, failed) = totals.withLock { $0 }
        metrics.begin("push_attempts_total", .counter, "Webhook requests made by this node.")
        metrics.add("push_attempts_total", ["result": "success"], Double(succeeded))
        metrics.add("push_attempts_total", ["result": "failure"], Double(failed))
    }
}

/// A finished webhook request.
package struct PushAttempt: Sendable {
    let messageID: UInt64
    /// The reason; nil if the receiver accepted the message.
    var failure: String?
    private let time: Timestamp
    private let duration: Duration
    private let status: Int?
    /// The start of the response's body.
    var excerpt: String?

    private static let excerptBytesMax: Int = 256

    package init(
        messageID: UInt64,
        failure: String?,
        _ response: HTTPClientResponse?,
        of push: ConsumerSettings.Push,
        at time: Timestamp,
        after duration: Duration
    ) {
        self.messageID = messageID
        self.failure = failure
        self.time = time
        self.duration = duration
        status = response?.status.code
        excerpt = response.flatMap { $0.body.isEmpty ? nil : Self.excerpt(of: $0.body, hiding: push.credentials) }
    }

    /// Masks the credentials, because an error page may repeat the request's headers.
    static func excerpt(of body: [UInt8], hiding credentials: [String]) -> String {
        // Read past the limit and keep the length, so that a credential at the cut is masked too.
        var bytes = Array(body.prefix(excerptBytesMax + (credentials.map(\.utf8.count).max() ?? 0)))
        for credential in credentials.sorted(by: { $0.utf8.count > $1.utf8.count }) where !credential.isEmpty {
            bytes.replace(credential.utf8, with: repeatElement(UInt8(ascii: "*"), count: credential.utf8.count))
        }
        return String(decoding: bytes.prefix(excerptBytesMax), as: UTF8.self)
    }

    func describe(to json: inout [UInt8], withResponse: Bool) {
        json.add("time", time.description)
        if let status { json.add("status", status) }
        json.add("durationMilliseconds", Int(duration / .milliseconds(1)))
        if let failure { json.add("reason", failure) }
        if withResponse { json.add("response", excerpt) }
    }
}

extension ConsumerSettings.Push {
    /// The secrets and the headers' values, also without a scheme such as `Bearer`, and the password of `Basic`.
    var credentials: [String] {
        var all = secrets
        for value in headers.values {
            let token = String(value.split(separator: " ").last ?? "")
            all += [value, token]
            guard value.hasPrefix("Basic "), let pair = Data(base64Encoded: token) else { continue }
            all.append(String(decoding: pair.drop { $0 != UInt8(ascii: ":") }.dropFirst(), as: UTF8.self))
        }
        return all
    }
}
