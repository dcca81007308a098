import HTTPTypes
import Logging
import Synchronization
import TandemAPI
import TandemCoding
import TandemHTTPServer
import TandemSecurity

/// An administrative or destructive call, as the audit log names it.
package struct AuditedAction: Sendable {
    let name: String
    let target: String

    /// - Parameter target: names only, never content or secrets.
    package init(_ name: String, target: String) {
        self.name = name
        self.target = target
    }

    /// The fields in which administrative calls name their targets.
    private static let targetFields: Set<String> = ["id", "issuer", "subject", "to"]
    /// The query parameters that select what a deletion removes.
    private static let targetParameters: Set<String> = ["recipient", "sender"]

    init(_ route: Route, _ request: Request, pathValues: [String: String]) {
        var names = pathValues.sorted { $0.key < $1.key }.map(\.value)
        if request.method == .delete {
            names += request.query.filter { Self.targetParameters.contains($0.name) }.map { "\($0.name)=\($0.value)" }
        }
        if route.body == .changes { names = Self.targets(ofChanges: request.body) }
        // Other bodies may contain messages.
        if names.isEmpty, route.requirement.isAdministrative,
            case .object(let members)? = try? JSONScanner.document(request.body, membersMax: 16)
        {
            names = members.filter { Self.targetFields.contains($0.name) }.sorted { $0.name < $1.name }
                .compactMap(\.value.text)
        }
        self.init("\(route.method) \(route.path)", target: names.joined(separator: " "))
    }

    /// The methods and paths of the first listed writes. The handler reports a malformed body.
    private static func targets(ofChanges body: [UInt8]) -> [String] {
        let fields = try? JSONFields(body: body, names: ["changes"], example: "")
        let changes = try? fields?.objects("changes", names: ["method", "path", "body", "expected"], limit: 100)
        return (changes ?? []).filter { $0["method"]?.text != "GET" }.flatMap { change in
            ["method", "path"].compactMap { change[$0]?.text }
        }
    }
}

/// Logs who made each administrative or destructive call, and who was denied. Exists only on a node with a secret.
final class AuditLog: Sendable {
    private struct Denials {
        var limiter = RateLimiter()
        /// The lines that were dropped since the last one, by status.
        var suppressed: [Int: Int] = [:]
    }

    /// Logs a call exactly once. If the client disconnects, no response is rendered, but the call may still succeed.
    private final class Entry: Sendable {
        private let log: AuditLog
        private let fields: Mutex<Logger.Metadata?>

        init(_ fields: Logger.Metadata, in log: AuditLog) {
            self.log = log
            self.fields = Mutex(fields)
        }

        func finish(with response: Response?) {
            guard let fields = fields.withLock({ $0.take() }) else { return }
            log.write(status: response?.status.code, problem: response.flatMap { Problem($0) }) { fields }
        }

        deinit { finish(with: nil) }
    }

    /// Anyone can cause denials, so their lines are limited. Each status has its own limit, so that a flood of invalid
    /// tokens does not hide what valid ones attempt.
    private static let denialsPerSecond: UInt64 = 5
    private static let denialStatuses: Set<Int> = [401, 403, 429]
    private static let targetBytesMax = 600

    private let logger: Logger
    private let denials = Mutex(Denials())
    private let startedAt = ContinuousClock.now

    init(logger: Logger) { self.logger = logger }

    /// - Returns: the responder that the handler must use.
    func follow(_ exchange: any Responder, _ action: AuditedAction, by caller: Caller) -> any Responder {
        let entry = Entry(Self.fields(action, caller, exchange.request), in: self)
        return TransformingResponder(exchange: exchange) { entry.finish(with: $0) }
    }

    /// Logs a response if it is a denial. The arguments are evaluated only if the line is written.
    func record(
        _ response: Response,
        to request: Request,
        _ action: @autoclosure () -> AuditedAction,
        by caller: @autoclosure () -> Caller
    ) {
        guard Self.denialStatuses.contains(response.status.code) else { return }
        write(status: response.status.code, problem: Problem(response)) { Self.fields(action(), caller(), request) }
    }

    /// The same for a problem that has not become a response yet.
    func record(
        _ problem: Problem,
        of request: Request,
        _ action: @autoclosure () -> AuditedAction,
        by caller: @autoclosure () -> Caller
    ) {
        let status = problem.type.status.code
        guard Self.denialStatuses.contains(status) else { return }
        write(status: status, problem: problem) { Self.fields(action(), caller(), request) }
    }

    private static func fields(_ action: AuditedAction, _ caller: Caller, _ request: Request) -> Logger.Metadata {
        var fields: Logger.Metadata = ["action": .string(action.name)]
        let target = JWT.redacting(action.target).truncatedInTheMiddle(toBytes: targetBytesMax)
        fields["target"] = target.isEmpty ? nil : .string(target)
        fields["issuer"] = caller.token.map { .string($0.claims.issuer) }
        fields["subject"] = caller.token.map { .string($0.claims.subject) }
        fields["address"] = request.remoteAddress.map { .string($0) }
        if request.isFromPeer { fields["peer"] = "true" }
        if request.isForwardedByPeer { fields["via"] = request.header(.forwardedBy).map { .string($0) } }
        return fields
    }

    private func write(status: Int?, problem: Problem?, fields: () -> Logger.Metadata) {
        var suppressed = 0
        if let status, Self.denialStatuses.contains(status) {
            guard let count = admitDenial(status: status) else { return }
            suppressed = count
        }
        var metadata = fields()
        metadata["outcome"] = .string(Self.outcome(status: status, problem: problem))
        metadata["status"] = status.map { .string("\($0)") }
        metadata["problem"] = problem.map { .string($0.type.path) }
        metadata["suppressed"] = suppressed > 0 ? .string("\(suppressed)") : nil
        logger.info("audit", metadata: metadata)
    }

    private static func outcome(status: Int?, problem: Problem?) -> String {
        guard let status, problem?.type.writeOutcome != .unknown else { return "unknown" }
        if denialStatuses.contains(status) { return "denied" }
        return status < 300 ? "succeeded" : "failed"
    }

    /// Returns the number of lines that were dropped before this one, or nil if this one must be dropped too.
    private func admitDenial(status: Int) -> Int? {
        denials.withLock { denials in
            do {
                try denials.limiter.charge(
                    1,
                    to: "\(status)",
                    rate: Self.denialsPerSecond,
                    now: ContinuousClock.now - startedAt
                )
            } catch {
                denials.suppressed[status, default: 0] += 1
                return nil
            }
            return denials.suppressed.removeValue(forKey: status) ?? 0
        }
    }
}
