package import TandemBroker
import TandemCoding

/// Which messages of a consumer's filter its `removeHandled` covers.
package struct Cleanup: Hashable, Sendable {
    /// The minimum age of a message at its removal.
    package let age: Duration
    /// See `Consumer.start`. If it is unknown, only the messages that were stored after `created` are covered.
    let start: UInt64?
    let created: HybridTimestamp

    func covers(_ id: UInt64, stamp: HybridTimestamp) -> Bool { start.map { id > $0 } ?? (stamp > created) }
}

extension Consumer {
    var cleanup: Cleanup? { settings.removeHandled.map { Cleanup(age: $0, start: start, created: created) } }
}

/// The filter that a consumer had until it changed, or until the consumer was removed. For the messages up to
/// `through`, the consumer still protects its open ones, and its cleanup still applies.
package struct FormerFilter: Hashable, Sendable {
    /// When the filter ended. No other one has this stamp.
    package let ended: HybridTimestamp
    package let consumer: ExactText
    /// Versions up to 0.15.0 stored only its recipients.
    package let filter: MessageFilter
    package let through: UInt64
    package var cleanup: Cleanup?

    package var recipients: MessageFilter { filter.recipientsOnly }

    var encodedSize: Int {
        var bytes: [UInt8] = []
        bytes.append(former: self)
        return bytes.count
    }
}

// The stamp, and then a consumer at `through` with the filter and the cleanup.
extension [UInt8] {
    mutating func append(former: FormerFilter) {
        var settings = ConsumerSettings.omitted
        settings.filter = former.filter
        settings.removeHandled = former.cleanup?.age
        let created = former.cleanup?.created ?? .zero
        var consumer = Consumer(name: former.consumer, created: created, settings: settings, after: former.through)
        consumer.start = former.cleanup?.start
        append(littleEndian: former.ended.rawValue)
        append(consumer: consumer)
    }
}

extension ByteReader {
    mutating func formerFilter() throws(ByteCodingError) -> FormerFilter {
        let (ended, consumer) = try (stamp(), consumer())
        return FormerFilter(
            ended: ended,
            consumer: consumer.name,
            filter: consumer.settings.filter,
            through: consumer.after,
            cleanup: consumer.cleanup
        )
    }
}
