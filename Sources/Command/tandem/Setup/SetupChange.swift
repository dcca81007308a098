import HTTPTypes
import TandemCoding
import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

/// The difference between an entry of the file and the cluster, with the request that removes it.
struct SetupChange {
    let entry: SetupEntry
    /// Nil if the cluster lacks it.
    let current: SetupValue?
    /// `current` exactly as it was read, which `expected` must repeat.
    let original: SetupValue?
    private let sendsSecrets: Bool
    /// Whether the file names other push headers than the cluster has.
    private let sendsHeaders: Bool
    private(set) var body = SetupValue.empty

    /// The fields that a `PATCH` merges instead of replacing them.
    private static let mergedNames: [String] = ["labels", "push"]
    private static let shownBytesMax: Int = 200

    /// Nil if there is no difference.
    init?(_ entry: SetupEntry, current: SetupValue?, stored: ClusterSetup.PushCredentials?, updatesSecrets: Bool) throws
    {
        if entry.kind == .consumer, current == nil { try Self.requireFilter(in: entry) }
        original = current
        var current = current
        // The policy shows this default once it was set explicitly.
        if entry.kind == .policy, entry.settings["whenFull"] == nil, current?["whenFull"]?.text == "refuse" {
            current?["whenFull"] = nil
        }
        self.entry = entry
        self.current = current
        let party = Self.partyOfSecrets(in: entry.settings)
        let storedParty = current.flatMap(Self.partyOfSecrets)
        // Stored secrets can't be compared, so they stay unless they were made for another party.
        sendsSecrets = party != nil && (party != storedParty || (updatesSecrets && entry.hasSecrets))
        sendsHeaders = stored.map { entry.hasOtherHeaders(than: $0.headers) } ?? false
        guard current != entry.settings || sendsSecrets || sendsHeaders else { return nil }
        body = current.map { request(changing: $0) } ?? entry.settings
        if sendsSecrets { body = try entry.addingSecrets(to: body, areRequired: storedParty == nil) }
        if sendsHeaders { body["push"]?["headers"] = try entry.pushHeaders(reading: true) }
    }

    mutating func start(after id: UInt64) {
        assert(entry.kind == .consumer && current == nil, "only a new queue has a start")
        body["after"] = SetupValue(.literal("\(id)"))
    }

    /// Only `PATCH` keeps a pause, and can change a filter.
    var method: HTTPRequest.Method { current == nil || [.hook, .policy].contains(entry.kind) ? .put : .patch }

    var changesFilter: Bool {
        guard entry.kind == .consumer else { return false }
        return current == nil || SettingsPatch.filterNames.contains { current?[$0] != entry.settings[$0] }
    }

    /// Without `version: 2`, a queue has no default recipient. A null says that it is meant to have none.
    private static func requireFilter(in entry: SetupEntry) throws {
        let hasFilter = SettingsPatch.filterNames.contains { entry.settings[$0]?.isNull == false }
        guard !hasFilter, SettingsPatch.recipientNames.allSatisfy({ entry.source[$0] == nil }) else { return }
        let remedy = "Give it a recipient, or add version: 2 to the file. If that is intended, add recipient: null."
        throw entry.error("The new queue has no filter, so it would get every message. \(remedy)")
    }

    /// A hook's provider, or the origin of a push.
    private static func partyOfSecrets(in settings: SetupValue) -> String? {
        settings["provider"]?.text ?? settings["push"]?["url"]?.text.flatMap { PushOrigin(ofURL: $0)?.description }
    }

    private func request(changing current: SetupValue) -> SetupValue {
        var request = Self.replacing(current, with: entry.settings)
        guard method == .patch else { return request }
        for field in request.names where current[field] == request[field] {
            // Adding or removing a push would otherwise reset `maxLeased`.
            let isNeeded = field == "maxLeased" || (field == "push" && (sendsSecrets || sendsHeaders))
            if !isNeeded { request[field] = nil }
        }
        // The server refuses a null for more than one of these.
        for field in SettingsPatch.recipientNames where current[field] == nil && request[field]?.isNull == true {
            request[field] = nil
        }
        for field in Self.mergedNames {
            guard let old = current[field], let new = request[field] else { continue }
            request[field] = Self.replacing(old, with: new)
        }
        return request
    }

    /// The new members, and null for each that is gone.
    private static func replacing(_ old: SetupValue, with new: SetupValue) -> SetupValue {
        var result = new
        for field in old.names where new[field] == nil { result[field] = .null }
        return result
    }

    // MARK: Output

    var lines: [String] {
        let old = Self.flattened(current ?? .empty)
        let shown = current == nil ? entry.kind.withoutDefaults(entry.settings, name: entry.name) : entry.settings
        let new = Self.flattened(shown)
        var details = Self.replacing(old, with: new).names.filter { old[$0] != new[$0] }.map { field in
            if field == "push.url", entry.hasSecretURL { return "\(field): from its reference" }
            return "\(field): " + (current == nil ? "" : "\(Self.text(old[field])) → ") + Self.text(new[field])
        }
        if let start = body["after"] { details.append("after: \(Self.text(start))") }
        if sendsHeaders { details.append("push.headers: from their references") }
        if sendsSecrets, entry.hasSecrets { details.append("secrets: from their references") }
        return ["\(current == nil ? "+" : "~") \(entry.title)"] + details.map { "    " + PlainText.line($0) }
    }

    /// Gives nested fields names such as `push.url`.
    private static func flattened(_ settings: SetupValue) -> SetupValue {
        var flat = SetupValue.empty
        for (field, value) in settings.members ?? [] {
            if value.members == nil { flat[field] = value }
            for (name, nested) in value.members ?? [] { flat["\(field).\(name)"] = nested }
        }
        return flat
    }

    private static func text(_ value: SetupValue?) -> String {
        value.map { String(decoding: $0.json, as: UTF8.self).truncatedInTheMiddle(toBytes: shownBytesMax) } ?? "none"
    }
}
