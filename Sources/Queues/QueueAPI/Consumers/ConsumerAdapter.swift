import HTTPTypes
package import TandemHTTPServer
package import TandemSharedAPI

/// A protocol adapter whose requests a node serves with its consumers.
package protocol ConsumerAdapter: ProtocolAdapter, OperationClassifier {
    /// The number of messages that a normalized request sends, for the subject's limits.
    func messageCount(of request: Request) -> Int

    /// Handles a normalized request on the primary.
    func handle(_ call: ConsumerAttempt) throws

    /// Starts the adapter's background work, which ends when the node stops.
    func start(on node: BackgroundAccess)
}

extension ConsumerAdapter {
    func route(using queues: QueueContext) -> Route {
        Route(.post, "/", needs: .receive, body: .messages, query: ["wait"], mayLast: ["wait"], operations: self) {
            call throws(Problem) in
            let request = call.exchange.request
            if let authorizer = queues.node.authorizer, call.caller.isLimited {
                let count = messageCount(of: request)
                try authorizer.charge(call, messages: count, bodyBytes: request.body.count)
                if count > 0 { try authorizer.charge(call, storedBytes: request.body.count, messages: count) }
            }
            let isRepeatable = request.waitsForMessages || request.header(.idempotencyKey) != nil
            try queues.begin(call, isRepeatable: isRepeatable, alwaysForwards: true, extraHeaders: addHeaders) { step in
                step.onPrimary { try handle(step) }
            }
        }
    }
}

private func addHeaders(of request: Request, to headers: inout HTTPFields) {
    for name in [HTTPField.Name.adapterOperation, .adapterOrigin, .adapterTrace] {
        headers[name] = request.header(name)
    }
    LeaseReturn.askForLeases(request, headers: &headers)
}
