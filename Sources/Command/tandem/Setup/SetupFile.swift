import TandemBroker
import TandemClient
import TandemClientCommands
import TandemCoding
import TandemCommandSupport
import TandemQueueAPI

/// A set-up file that has passed the checks that need no cluster.
struct SetupFile {
    private static let removedSection: String = "removed"

    let entries: [SetupEntry]
    /// The queues that the cluster must not have.
    let removedQueues: Set<ExactText>

    /// - Parameter path: `-` for standard input.
    init(path: String) throws {
        let text = try TextFile.read(at: path)
        let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? ""
        try self.init(text: text, directory: directory)
    }

    /// - Parameter directory: the start of relative paths to secrets; empty, or with a final slash.
    init(text: String, directory: String = "") throws {
        var errors = SetupErrors()
        var entries: [SetupEntry] = []
        let root = try errors.collect {
            let root = try Self.parse(text)
            try root.requireFewMarks()
            return root
        }
        for (kind, section) in try root.flatMap({ root in try errors.collect { try Self.sections(of: root) } }) ?? [] {
            let named: [SetupValue.Member]? =
                kind == .policy ? [("", section)] : try errors.collect { try Self.members(of: section) }
            let hasDefaults = kind == .consumer && root?["version"]?.literal == "2"
            for (name, written) in named ?? [] {
                let source = hasDefaults ? Self.addingQueueDefaults(to: written, of: name) : written
                var entry = try errors.collect { try SetupEntry(kind, name: name, source, directory: directory) }
                entry?.omitsCleanup = hasDefaults && source["removeHandled"] == nil
                entry?.hasDefaultCleanup = written["removeHandled"] == nil && source["removeHandled"] != nil
                if let entry { entries.append(entry) }
            }
        }
        let removed = try errors.collect { try Self.removedQueues(in: root?[Self.removedSection], besides: entries) }
        try errors.requireNone()
        self.entries = entries
        removedQueues = removed ?? []
    }

    private static func removedQueues(in section: SetupValue?, besides entries: [SetupEntry]) throws -> Set<ExactText> {
        guard let section, !section.isNull else { return [] }
        let form = "The section must list names of queues, as in removed: {queues: [mail]}."
        let list = section[ResourceKind.consumer.section] ?? .null
        guard section.members != nil, section.names.allSatisfy({ $0 == ResourceKind.consumer.section }),
            section.names.count <= 1, let items = list.isNull ? [] : list.items
        else { throw SetupError(section.line, form) }
        let listed = Set(entries.filter { $0.kind == .consumer }.map { ExactText($0.name) })
        var names: Set<ExactText> = []
        for item in items {
            guard let name = item.text else {
                throw SetupError(item.line, "\(form) Quote a name that looks like a number.")
            }
            guard !listed.contains(ExactText(name)) else {
                throw SetupError(item.line, "\(name.excerpt) is both in queues and in removed. Remove one of them.")
            }
            names.insert(ExactText(name))
        }
        return names
    }

    /// YAML reads most JSON, but not the surrogate pairs with which many programs write emoji.
    private static func parse(_ text: String) throws -> SetupValue {
        let bytes = Array(text.utf8)
        do throws(JSONSyntaxError) {
            return try SetupValue(json: bytes, valuesMax: SetupValue.valuesMax)
        } catch {
            if error.reason == SetupValue.tooManyValues { throw SetupError(error.line, error.reason) }
            // YAML would take a comment in the style of JavaScript for part of a name.
            let isComment = bytes.dropFirst(error.offset).first == UInt8(ascii: "/")
            if isComment { throw SetupError(error.line, "A comment must start with #.") }
            return try SetupValue(yaml: text)
        }
    }

    private static func sections(of document: SetupValue) throws -> [(ResourceKind, SetupValue)] {
        var root = document
        let version = root["version"] ?? SetupValue(.literal("1"))
        guard ["1", "2"].contains(version.literal) else {
            throw SetupError(
                version.line,
                "The version must be 1 or 2, without quotes. A later one needs a newer tandem."
            )
        }
        root["version"] = nil
        let sectionNames = ResourceKind.allCases.map(\.section) + [removedSection]
        let valid = "Its sections are \(sectionNames.joined(separator: ", "))."
        // A failed export leaves an empty file, which must not prune everything.
        guard !root.names.isEmpty else { throw SetupError(max(root.line, 1), "The file has no set-up. \(valid)") }
        return try members(of: root).filter { $0.name != removedSection }.map { name, section in
            guard let kind = ResourceKind.allCases.first(where: { $0.section == name }) else {
                throw SetupError(section.line, "The file can't have \(name.excerpt). \(valid)")
            }
            return (kind, section)
        }
    }

    /// Whether a queue's settings mention its recipients. If not, version 2 makes its name the recipient.
    static func hasRecipients(_ settings: SetupValue) -> Bool {
        ["recipient", "recipients", "recipientPrefix"].contains { settings[$0] != nil }
    }

    /// Adds the defaults of version 2, which are those of `tandem queue create`.
    private static func addingQueueDefaults(to written: SetupValue, of name: String) -> SetupValue {
        var settings = written.isNull ? SetupValue(.object([]), line: written.line) : written
        if !hasRecipients(settings) { settings["recipient"] = SetupValue(.text(name), line: settings.line) }
        if settings["removeHandled"] == nil, DefaultCleanup.applies(to: name, recipients: settings.recipients) {
            settings["removeHandled"] = SetupValue(.text(DefaultCleanup.age.shortForm), line: settings.line)
        }
        return settings
    }

    private static func members(of value: SetupValue) throws -> [SetupValue.Member] {
        guard let members = value.isNull ? [] : value.members else {
            throw SetupError(value.line, "The section must map names to settings, as in NAME: {recipient: jobs}.")
        }
        var names: Set<ExactText> = []
        for (name, member) in members where !names.insert(ExactText(name)).inserted {
            throw SetupError(member.line, repeated: name)
        }
        return members
    }
}
