import HTTPTypes
import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI

/// The set-up that a cluster has now, as far as the token can read it.
struct ClusterSetup {
    /// The names of the headers, in lower case, and the number of signing secrets.
    typealias PushCredentials = (headers: [String], secrets: Int)

    /// By name, which is empty for the policy.
    private(set) var settings: [ResourceKind: [ExactText: SetupValue]] = [:]
    /// What the cluster reports of each queue, but a file does not have.
    private var queueStates: [ExactText: SetupValue] = [:]
    /// The names of what is paused, in order. A file has no pauses.
    private(set) var paused: [ResourceKind: [ExactText]] = [:]
    /// Why a kind is missing from `settings`.
    private(set) var refusals: [ResourceKind: TandemError] = [:]
    private(set) var isGateway = false

    init(_ settings: [ResourceKind: [ExactText: SetupValue]], isGateway: Bool = false) {
        self.settings = settings
        self.isGateway = isGateway
    }

    init(reading client: TandemClient, isStale: Bool = false) async throws {
        for kind in ResourceKind.allCases {
            do {
                let responses = try await Self.read(kind, from: client, isStale: isStale)
                settings[kind] = responses.mapValues(kind.settings(in:))
                paused[kind] = responses.filter { $0.value["paused"]?.literal == "true" }.keys.sorted()
                if kind == .consumer { readStates(of: responses) }
            } catch let error as TandemError where TandemError.refusalNames.contains(error.problem?.name) {
                refusals[kind] = error
                if error.problem?.name == "not-on-this-engine" { isGateway = true }
            }
        }
        if settings.isEmpty, let refusal = refusals[.consumer] { throw refusal }
    }

    subscript(kind: ResourceKind, name: String) -> SetupValue? { settings[kind]?[ExactText(name)] }

    func all(_ kind: ResourceKind) -> [SetupValue.Member] {
        (settings[kind] ?? [:]).sorted { $0.key < $1.key }.map { ($0.key.text, $0.value) }
    }

    /// Whether the queue drains, and is not finished.
    func isStillDraining(_ queue: String) -> Bool {
        guard let state = queueStates[ExactText(queue)], state.isDraining else { return false }
        return ["unread", "leased", "waiting", "dead"].contains { state[$0]?.literal != "0" }
    }

    /// Nil if the queue has no push, or the cluster does not tell.
    func pushCredentials(of queue: String) -> PushCredentials? {
        guard let stored = queueStates[ExactText(queue)]?["pushCredentials"] else { return nil }
        let headers: [String] = stored["headers"]?.items?.compactMap(\.text) ?? []
        return (headers, Int(stored["secrets"]?.literal ?? "") ?? 0)
    }

    private mutating func readStates(of queues: [ExactText: SetupValue]) {
        queueStates = queues.mapValues {
            $0.selecting(["pushCredentials", "draining", "unread", "leased", "waiting", "dead"])
        }
    }

    private static func read(_ kind: ResourceKind, from client: TandemClient, isStale: Bool) async throws
        -> [ExactText: SetupValue]
    {
        func get(_ target: String) async throws -> SetupValue {
            let body = try await client.json(.get, target)
            guard let value = try? SetupValue(json: body) else { throw unexpectedResponse(to: target) }
            return value
        }
        if kind == .policy {
            return ["": try await get(kind.path + "?consistency=\(isStale ? "stale" : "linearizable")")]
        }
        var found: [ExactText: SetupValue] = [:]
        var target = kind.path + (isStale ? "?consistency=stale" : "")
        while true {
            let page = try await get(target)
            guard let items = page.members?.compactMap(\.value.items).first else {
                throw unexpectedResponse(to: target)
            }
            for item in items { found[ExactText(item["name"]?.text ?? "")] = item }
            guard page["more"]?.literal == "true" else { return found }
            // The link is appended to a node's URL, so anything but a path could change the host.
            guard let next = page["next"]?.text, next.hasPrefix(kind.path), next != target else {
                throw unexpectedResponse(to: target)
            }
            target = next
        }
    }

    private static func unexpectedResponse(to target: String) -> TandemError {
        TandemError(.invalidResponse, "GET \(target): unexpected response; check that the URL points to Tandem")
    }
}

extension SetupValue {
    /// Whether this is the definition of a queue that drains.
    var isDraining: Bool { self["draining"] != nil }

    /// The recipients that the definition of a queue names.
    var recipients: [String] { (self["recipients"]?.items ?? [self["recipient"] ?? .null]).compactMap(\.text) }

    /// Selects the recipients of a queue or a rule.
    var recipientFilter: MessageFilter {
        var filter = MessageFilter()
        filter.recipients = recipients.map { ExactText($0) }
        filter.recipientPrefix = self["recipientPrefix"]?.text.map { ExactText($0) }
        return filter
    }
}
