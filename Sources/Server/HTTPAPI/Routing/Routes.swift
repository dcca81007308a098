import HTTPTypes
import TandemBroker
import TandemHTTPServer

/// The routes that nodes and gateways share. A contract test compares all routes with openapi.yaml.
package enum Routes {
    /// The paths on which `POST` sends messages.
    static let sendPaths: [String] = ["/messages", "/messages/batch"]

    package static func messages(
        of handler: MessageHandler,
        send: @escaping Route.Handler,
        receive: @escaping Route.Handler,
        receiveOne: @escaping Route.Handler
    ) -> [Route] {
        [
            Route(
                .post,
                "/messages",
                needs: .send,
                query: ["copies"] + BodyFormat.parameters + [Request.tokenParameter],
                send
            ),
            Route(
                .get,
                "/messages",
                needs: .receive,
                query: MessageFilter.parameterNames
                    + [
                        "consumer", "via", "after", "since", "before", "order", "limit", "consistency", "min_id",
                        "skip_gaps", "wait", "follow", "positions", "lastEventId", "content", "preview",
                        Request.tokenParameter, "pretty", "contains",
                    ],
                later: ["cursor"],
                mayLast: ["min_id", "wait", "follow"],
                handler.indenting(receive)
            ),
            Route(
                .get,
                "/messages/{id}",
                needs: .receive,
                query: ["consistency", "content", "pretty"],
                handler.indenting(receiveOne)
            ),
            // A generated client supports only one type of body for each operation.
            Route(.post, "/messages/batch", needs: .send, query: ["copies"], send),
        ]
    }

    package static func common(health: HealthHandler, version: String) -> [Route] {
        let documents = DocumentHandler(version: version)
        return [
            Route(.get, "/livez", needs: .nothing, query: HealthHandler.parameters, health.live),
            Route(.get, "/readyz", needs: .nothing, query: HealthHandler.parameters, health.ready),
            Route(.options, "/readyz", needs: .nothing, query: HealthHandler.parameters, health.ready),
            Route(.get, "/health", needs: .nothing, query: ["strict"], health.health),
            Route(.get, "/version", needs: .nothing, documents.version),
            Route(.get, "/openapi.yaml", needs: .nothing, documents.openAPI),
            Route(.get, "/problems/{name}", needs: .nothing, documents.problem),
        ]
    }
}
