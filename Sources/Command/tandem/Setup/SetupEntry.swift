import Glibc
import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCommandSupport
import TandemQueueAPI
import TandemSharedAPI

/// One queue, rule, hook or recurring message of a set-up file, or its retention policy.
struct SetupEntry {
    let kind: ResourceKind
    /// Empty for the policy.
    let name: String
    /// As it is written, with references in place of secrets.
    let source: SetupValue
    /// As the cluster would show them.
    private(set) var settings = SetupValue.empty
    /// Whether this is a queue of version 2 that has no `removeHandled`, and gets no default for it.
    var omitsCleanup = false
    /// Whether this is a queue of version 2 whose `removeHandled` is the default, because the file omits it.
    var hasDefaultCleanup = false
    private let directory: String
    /// Whether the push's URL refers to a variable that is not set, so that `settings` has a placeholder.
    private var lacksURL = false

    private static let placeholderURL = SetupValue(.text("https://placeholder.invalid"))
    private static let gatewayMaxLeased = SetupValue(.literal("100000"))

    init(_ kind: ResourceKind, name: String, _ source: SetupValue, directory: String) throws {
        self.kind = kind
        self.name = name
        self.source = source.isNull ? SetupValue(.object([]), line: source.line) : source
        self.directory = directory
        guard self.source.members != nil else {
            throw error(at: source.line, "The settings must be a mapping of fields to values.")
        }
        for field in ResourceKind.stateNames where source[field] != nil {
            let rule = "A file has no positions or pauses. Remove \(field), and set it with the command or the console."
            throw error(at: source.line(of: field), rule)
        }
        if let url = source["push"]?["url"], url.names.count == 1, let variable = url["env"]?.text {
            lacksURL = getenv(variable).map { $0.pointee == 0 } ?? true
        }
        settings = try normalized(body(withSecrets: false), keepsSecrets: true)
    }

    var title: String { kind.title(name) }

    /// Whether it refers to anything that the cluster does not show.
    var hasSecrets: Bool {
        let push = source["push"]
        return (source["secrets"] ?? push?["secrets"] ?? push?["headers"]) != nil || hasSecretURL
    }

    var hasSecretURL: Bool { source["push"]?["url"]?.members != nil }

    func error(at line: Int? = nil, _ message: String) -> SetupError {
        SetupError(line ?? source.line, "\(title): \(message)")
    }

    /// Keeps the push's stored URL if its variable is not set, as the cluster keeps the other secrets.
    func withStoredURL(current: SetupValue?) throws -> SetupEntry {
        guard lacksURL, let reference = source["push"]?["url"] else { return self }
        var entry = self
        entry.settings["push"]?["url"] = try current?["push"]?["url"] ?? secret(reference, reading: true)
        return entry
    }

    /// Leaves an existing queue's cleanup alone if the file omits it. A new queue must choose one, and so must one
    /// that has had the default for its own recipient.
    ///
    /// - Parameter rules: the recipients of each rule after the changes.
    func withStoredCleanup(current: SetupValue?, policy: SetupValue?, rules: [MessageFilter]) throws -> SetupEntry {
        guard omitsCleanup else { return self }
        let age = current?["removeHandled"]?.text.flatMap { Duration(shortForm: $0) }
        guard let current, !DefaultCleanup.isUsed(by: name, recipients: current.recipients, removeHandled: age) else {
            throw missingCleanup(policy: policy, hasRule: rules.contains(where: settings.recipientFilter.overlaps))
        }
        var completed = source
        completed["removeHandled"] = current["removeHandled"]
        if source["keep"] == nil, current["keep"]?.literal == "true" { completed["keep"] = current["keep"] }
        return try SetupEntry(kind, name: name, completed, directory: directory)
    }

    func missingCleanup(policy: SetupValue?, hasRule: Bool = false) -> SetupError {
        let lines = CleanupChoice.file.lines(
            recipients: settings.recipients,
            prefix: settings["recipientPrefix"]?.text,
            policyAge: policy?["maxAge"]?.text,
            hasRule: hasRule
        )
        var missing = error(lines[0])
        missing.details = Array(lines.dropFirst())
        return missing
    }

    /// Turning off the cleanup must not expose jobs to retention. So unless the file says otherwise, such a queue gets
    /// `keep` if it is new, and does not lose it.
    func withDefaultKeep(current: SetupValue?) -> SetupEntry {
        guard kind == .consumer, source["removeHandled"]?.isNull == true, source["keep"] == nil else { return self }
        guard current == nil || current?["keep"]?.literal == "true" else { return self }
        var entry = self
        entry.settings["keep"] = SetupValue(.literal("true"))
        // A comparison depends on the order of the fields.
        entry.settings = kind.settings(in: entry.settings)
        return entry
    }

    /// Gives the fields that the file omits the values that they have on a gateway.
    func withGatewayDefaults(current: SetupValue?) -> SetupEntry {
        var entry = self
        if settings["deadTo"] == nil, current?["deadTo"] == SetupValue(.text("\(name).dead")) {
            entry.settings["deadTo"] = current?["deadTo"]
        }
        let omitsLimit = source["maxLeased"]?.isNull ?? true
        // A cluster's default stays, because `tandem export` omits it.
        if omitsLimit, current?["maxLeased"] != settings["maxLeased"] {
            entry.settings["maxLeased"] = Self.gatewayMaxLeased
        }
        // A comparison depends on the order of the fields.
        entry.settings = kind.settings(in: entry.settings)
        return entry
    }

    /// Reads and checks the secrets, and adds them to a request's body.
    ///
    /// - Parameter areRequired: whether the cluster has none to keep.
    func addingSecrets(to request: SetupValue, areRequired: Bool) throws -> SetupValue {
        let body = try body(withSecrets: true)
        _ = try normalized(body, keepsSecrets: !areRequired)
        var request = request
        request["secrets"] = body["secrets"]
        for field in ["url", "secrets", "headers"] { request["push"]?[field] = body["push"]?[field] }
        return request
    }

    /// Nil unless the file has a mapping of headers. Without `reading`, it only checks the references' form.
    func pushHeaders(reading: Bool) throws -> SetupValue? {
        guard let members = source["push"]?["headers"]?.members else { return nil }
        return SetupValue(.object(try members.map { ($0.name, try secret($0.value, reading: reading)) }))
    }

    /// A file that omits `headers` keeps the stored ones.
    func hasOtherHeaders(than stored: [String]) -> Bool {
        guard let members = source["push"]?["headers"]?.members else { return false }
        let names = Set(members.map { $0.name.lowercased() })
        // The cluster stores a URL's credentials as this header, and keeps them when the others are replaced.
        return names != Set(stored) && names.union(["authorization"]) != Set(stored)
    }

    private func normalized(_ body: SetupValue, keepsSecrets: Bool) throws -> SetupValue {
        do {
            return try kind.normalized(body, name: name, keepsSecrets: keepsSecrets)
        } catch let problem as Problem {
            throw error(at: source.line(of: problem.members.field), problem.detail)
        }
    }

    private func body(withSecrets: Bool) throws -> SetupValue {
        var body = source
        if kind == .hook { body["secrets"] = try secrets(source["secrets"], reading: withSecrets) }
        guard kind == .consumer, var push = source["push"] else { return body }
        push["secrets"] = try secrets(push["secrets"], reading: withSecrets)
        if let headers = try pushHeaders(reading: withSecrets) { push["headers"] = withSecrets ? headers : nil }
        if let url = push["url"], hasSecretURL {
            push["url"] = lacksURL && !withSecrets ? Self.placeholderURL : try secret(url, reading: true)
        } else if let url = push["url"], url.text.flatMap({ URLWithUser($0) })?.user != nil {
            throw error(at: url.line, "The URL has credentials. \(Self.referenceRule)")
        }
        body["push"] = push
        return body
    }

    // MARK: References

    private static let referenceRule: String = "Refer to a secret with {env: VARIABLE} or {file: PATH}."

    private func secrets(_ list: SetupValue?, reading: Bool) throws -> SetupValue? {
        guard let list else { return nil }
        guard let items = list.items else {
            throw error(at: list.line, "The secrets must be a list, such as [{env: VARIABLE}].")
        }
        let values = try items.map { try secret($0, reading: reading) }
        return reading ? SetupValue(.list(values)) : nil
    }

    /// Without `reading`, it only checks the reference's form.
    private func secret(_ reference: SetupValue, reading: Bool) throws -> SetupValue {
        let variable = reference["env"]?.text
        guard reference.names.count == 1, let place = variable ?? reference["file"]?.text else {
            throw error(at: reference.line, Self.referenceRule)
        }
        guard reading else { return .null }
        let path = place.hasPrefix("/") ? place : directory + place
        var text: String
        do {
            text = variable == nil ? try TextFile.read(at: path) : try RawArguments.variable(place) ?? ""
        } catch let failure as CommandFailure {
            // The error for a variable quotes its value.
            throw error(at: reference.line, variable == nil ? failure.message : "The variable \(place) is not UTF-8.")
        }
        while text.last?.isNewline == true { text.removeLast() }
        guard !text.isEmpty else {
            let cause = variable == nil ? "The file \(path) is empty." : "The variable \(place) is not set."
            throw error(at: reference.line, "\(cause) Put the secret there.")
        }
        return SetupValue(.text(text))
    }
}
