import Hummingbird
import TandemClient

@main
struct Shop {
    let client: TandemClient
    var port = 0
    var gracePeriod = Duration.seconds(20)

    static func main() async throws {
        let environment = Environment()
        let urls = environment.get("TANDEM_URL") ?? "http://127.0.0.1:12345,http://127.0.0.1:12346"
        let shop = Shop(
            client: TandemClient(urls: urls.split(separator: ",").map(String.init)),
            port: environment.get("PORT", as: Int.self) ?? 8080,
            gracePeriod: .seconds(environment.get("GRACE_SECONDS", as: Int.self) ?? 20)
        )
        try await shop.run()
    }

    /// Serves requests and runs jobs until SIGTERM or SIGINT.
    func run(onListening: @escaping @Sendable (_ port: Int) -> Void = { _ in }) async throws {
        let orders = try await client.createQueue("orders")
        var worker = TandemWorker(queue: orders, options: .init(concurrency: 8, gracePeriod: gracePeriod))
        worker.register(ShipOrder.self, handler: ship)

        let application = Application(
            router: router(for: orders),
            configuration: .init(address: .hostname("127.0.0.1", port: port)),
            services: [worker],
            onServerRunning: { channel in onListening(channel.localAddress?.port ?? port) }
        )
        try await application.runService()
    }

    private func router(for orders: TandemConsumer) -> Router<BasicRequestContext> {
        let router = Router()
        router.add(middleware: TracingMiddleware())
        router.post("orders") { request, context in
            let job = try await orders.enqueue(request.decode(as: ShipOrder.self, context: context))
            return EditedResponse(status: .accepted, response: ["id": job.id])
        }
        router.get("orders/:id") { _, context -> Shipment in
            let id = try context.parameters.require("id", as: UInt64.self)
            do throws(TandemError) {
                return try await TandemJobHandle<ShipOrder>(id: id, queue: orders).result()
            } catch {
                switch error.code {
                case .jobFailed: throw HTTPError(.conflict, message: error.message)
                case .rejected, .noResult: throw HTTPError(.notFound, message: error.message)
                default: throw HTTPError(.serviceUnavailable, message: error.message)
                }
            }
        }
        return router
    }
}
