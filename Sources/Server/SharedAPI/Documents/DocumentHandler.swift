import CTandemOpenAPI
import HTTPTypes
import TandemAPI
import TandemHTTPServer

/// Serves the documents that never change while a node runs: its version, API description and problem pages.
struct DocumentHandler: Sendable {
    static let openAPIDocument = Array(String(cString: copenapi_document()).utf8)

    let version: String

    func version(_ call: RoutedRequest) throws(Problem) {
        call.exchange.respond(.json(VersionReport(version: version)))
    }

    func openAPI(_ call: RoutedRequest) throws(Problem) {
        call.exchange.respond(
            Response(
                status: .ok,
                headers: [.contentType: "application/yaml", .cacheControl: "no-cache"],
                body: Self.openAPIDocument
            )
        )
    }

    func problem(_ call: RoutedRequest) throws(Problem) {
        let name = call.pathValues["name"] ?? ""
        guard let page = ProblemType(rawValue: name)?.page ?? StatusProblemName(rawValue: name)?.page else {
            throw Problem(
                .noSuchProblem,
                "The problem type \(name) does not exist.",
                .init(allowed: ProblemType.allCases.map(\.rawValue))
            )
        }
        call.exchange.respond(.text(page, type: "text/markdown", cacheControl: "no-cache"))
    }
}
