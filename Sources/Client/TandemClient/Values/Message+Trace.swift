import Messaging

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

extension OutgoingMessage {
    /// Adds the current trace to the attributes, unless the caller chose a key. A retry can have another trace, and
    /// the cluster rejects a key that is reused with other attributes.
    mutating func addTrace(idempotencyKey: String?) {
        #if Tracing
            guard idempotencyKey == nil, let context = InstrumentationContext.current else { return }
            var traced = attributes ?? [:]
            InstrumentationSystem.instrument.inject(context, into: &traced, using: AttributeCarrier())
            if !traced.isEmpty { attributes = traced }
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
