import HTTPTypes
import Synchronization
import TandemHTTPServer
import TandemRaft

@testable import TandemNodeRuntime

/// A fake node of the cluster to join. It records join requests and returns the responses that a test sets.
final class MembersServer: Sendable {
    /// The body of `POST /members`.
    struct Question: Decodable, Equatable {
        var id: String
        var kind: String?
        var url: String?
        var incarnation: String
    }

    let url: String
    private let server: HTTPServer
    private let asked: Asked

    private final class Asked: Sendable {
        let questions = Mutex<[Question]>([])
    }

    /// - Parameter cluster: the id that `GET /members` returns.
    init(
        of cluster: ClusterID = ClusterID(high: 7, low: 9),
        _ answer: @escaping @Sendable (Question) -> Response
    ) throws {
        let asked = Asked()
        self.asked = asked
        var configuration = HTTPServerConfiguration()
        configuration.requestLoops = 1
        server = HTTPServer(
            configuration: configuration,
            logger: LocalCluster.logger,
            handler: { exchange in
                if exchange.request.method == .get {
                    return exchange.respond(Response(status: .ok, body: Array(#"{"cluster":"\#(cluster)"}"#.utf8)))
                }
                guard let question = try? WireJSON.decoded(Question.self, from: exchange.request.body) else {
                    return exchange.respond(Response(status: .badRequest))
                }
                asked.questions.withLock { $0.append(question) }
                exchange.respond(answer(question))
            },
            connectionClosed: { _ in },
            refusal: { _, _ in Response(status: .badRequest) }
        )
        url = "http://127.0.0.1:\(try server.start())"
    }

    var questions: [Question] { asked.questions.withLock { $0 } }

    func stop() { server.stop() }
}
