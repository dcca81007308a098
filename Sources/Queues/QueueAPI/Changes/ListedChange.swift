import HTTPTypes
import TandemBroker
import TandemHTTPServer
import TandemSharedAPI

/// One request in the body of `POST /preview` or `POST /changes`.
struct ListedChange {
    let method: HTTPRequest.Method
    let route: String
    let name: ExactText
    let fields: JSONFields
    let position: Int

    private static let skipping: String = "?skip=true"

    static func all(in body: JSONFields, limit: Int, isAtomic: Bool) throws -> [ListedChange] {
        let names = ["method", "path", "body", "expected"]
        guard let list = try body.objects("changes", names: names, limit: limit + 1), list.count <= limit else {
            throw Problem.invalidField("changes", "must list up to \(limit) requests, as in \(ChangeList.example)")
        }
        let methods: [HTTPRequest.Method] = [.put, .patch, .delete, isAtomic ? .get : .post]
        return try zip(1..., list).map { position, fields in
            try reporting(position) {
                guard isAtomic || fields["expected"] == nil else {
                    throw Problem.invalidField("expected", #"is only for an atomic list; add "atomic":true"#)
                }
                let word = try fields.requiredString("method")
                guard let method = methods.first(where: { $0.rawValue == word }) else {
                    throw Problem.invalidField("method", "must be PUT, PATCH, DELETE or \(methods[3])")
                }
                var path = try fields.requiredString("path")
                // A preview counts the skipped jobs whether or not the request allows them.
                if !isAtomic, method == .patch, path.hasPrefix("/consumers/"), path.hasSuffix(skipping) {
                    path.removeLast(skipping.count)
                }
                let (route, name) = try Self.route(of: path)
                return ListedChange(method: method, route: route, name: name, fields: fields, position: position)
            }
        }
    }

    static let unknownPath = Problem.invalidField(
        "path",
        "must be that of a request that changes a consumer, a retention rule, the policy, a hook or a recurring "
            + "message, such as PATCH /consumers/jobs"
    )

    var isPatch: Bool { method == .patch }

    /// Nil if the path is not that of a definition.
    var kind: ResourceKind? { ResourceKind.allCases.first { route == $0.path + ($0 == .policy ? "" : "/NAME") } }

    func body(for kind: ResourceKind, omitting omitted: String? = nil) throws -> JSONFields {
        try body(kind.fieldNames.filter { $0 != omitted }, ignoring: kind.readOnlyNames)
    }

    func body(_ names: [String], ignoring ignored: [String] = []) throws -> JSONFields {
        guard let body = try fields.object("body", names: names, ignoring: ignored) else {
            throw Problem.invalidField("body", "is missing; it must be the body of the \(method) request")
        }
        return body
    }

    /// Whether the body sets `draining` to false or null.
    func endsDraining() throws -> Bool {
        guard let body = try fields.object("body"), body.mentions("draining") else { return false }
        return try !body.flag("draining")
    }

    /// Adds the request's `position` to a problem that `work` throws.
    func reportingPosition(_ work: () throws -> Void) throws { try Self.reporting(position, work) }

    private static func reporting<Value>(_ position: Int, _ work: () throws -> Value) throws -> Value {
        do {
            return try work()
        } catch var problem as Problem {
            problem.members.position = position
            throw problem
        }
    }

    /// Returns the path with `NAME` in place of the name, which is empty if the path has none.
    private static func route(of path: String) throws(Problem) -> (route: String, name: ExactText) {
        var segments = path.utf8.split(separator: UInt8(ascii: "/"), maxSplits: 4, omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        let index = path.hasPrefix("/retention") ? 3 : 2
        guard index < segments.count else { return (path, "") }
        guard !path.contains("?"), let name = PercentDecoding.decode(segments[index].utf8, plusIsSpace: false) else {
            throw .invalidField("path", "must be percent-encoded, and have no query")
        }
        if let rule = Draft.partyViolation(name) { throw .invalidField("path", "has a name that \(rule)") }
        segments[index] = "NAME"
        return (segments.joined(separator: "/"), ExactText(name))
    }
}
