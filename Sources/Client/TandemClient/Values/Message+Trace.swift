import Messaging
import Synchronization

#if Tracing
    import Tracing

    private struct AttributeCarrier: Injector, Extractor {
        func inject(_ value: String, forKey key: String, into attributes: inout [String: String]) {
            guard attributes[key] == nil else { return }
            // Baggage comes from a request's headers, and can exceed the limits. It must not cost the message.
            var sample = Draft(sender: "a", recipient: "a", content: "a")
            sample.attributes = attributes
            sample.attributes[key] = value
            if sample.violation(contentBytesMax: .max) == nil { attributes[key] = value }
        }

        func extract(key: String, from attributes: [String: String]) -> String? { attributes[key] }
    }
#endif

/// The traces of the latest sends whose outcome is unknown, by their generated keys.
final class UnsettledTraces: Sendable {
    private static let countMax = 1000
    private let traces = Mutex<[(key: String, attributes: [String: String])]>([])

    subscript(key: String) -> [String: String]? {
        traces.withLock { traces in traces.last { $0.key == key }?.attributes }
    }

    func add(_ attributes: [String: String], for key: String) {
        traces.withLock { traces in
            if traces.count == Self.countMax { traces.removeFirst() }
            traces.append((key, attributes))
        }
    }
}

extension TandemClient {
    /// Posts a message with the current trace, unless the caller chose a key. A retry can have another trace, and the
    /// cluster rejects a key that is reused with other attributes. For the same reason, a retry with the key from an
    /// error repeats the original trace.
    func postWithTrace<Value: Decodable>(_ message: OutgoingMessage, copies: Int?, key: String?)
        async throws(TandemError) -> Value
    {
        let trace = key.map { unsettledTraces[$0] ?? [:] } ?? message.currentTrace
        var message = message
        if !trace.isEmpty { message.attributes = trace.merging(message.attributes ?? [:]) { $1 } }
        do throws(TandemError) {
            return try await post(message, copies: copies, key: key)
        } catch {
            if key == nil, !trace.isEmpty, let key = error.idempotencyKey { unsettledTraces.add(trace, for: key) }
            throw error
        }
    }
}

extension OutgoingMessage {
    /// The attributes that the current trace adds to this message.
    fileprivate var currentTrace: [String: String] {
        #if Tracing
            guard let context = InstrumentationContext.current else { return [:] }
            var traced = attributes ?? [:]
            InstrumentationSystem.instrument.inject(context, into: &traced, using: AttributeCarrier())
            return traced.filter { attributes?[$0.key] == nil }
        #else
            return [:]
        #endif
    }
}

extension Message {
    /// Runs a handler in a span, as a child of the sender's.
    func continueTrace<Value: Sendable>(in handler: @Sendable () async throws -> Value) async rethrows -> Value {
        #if Tracing
            var context = InstrumentationContext.topLevel
            InstrumentationSystem.instrument.extract(attributes, into: &context, using: AttributeCarrier())
            return try await withSpan("run \(jobName ?? recipient)", context: context, ofKind: .consumer) { span in
                span.attributes["messaging.system"] = "tandem"
                span.attributes["messaging.destination.name"] = recipient
                span.attributes["messaging.message.id"] = String(jobID)
                return try await handler()
            }
        #else
            return try await handler()
        #endif
    }
}
