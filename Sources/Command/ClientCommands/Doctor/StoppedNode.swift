import ArgumentParser
import TandemAPI
import TandemCommandSupport
package import TandemRaft

/// A member in the list of some node.
struct ListedNode: Hashable, Sendable {
    var name: String
    var kind: Membership.Member.Kind
    var url: String
    /// Nil if the list does not say.
    var incarnation: String?
}

/// The value of `--stopped`: what a node could read in its data directory before it exited.
package struct StoppedNode: Hashable, Sendable {
    /// Why the node does not run.
    package enum Fault: String, CaseIterable, Sendable {
        /// Some entries can't be read.
        case corrupt
        /// The end of the log or the latest vote is lost, or hidden by a read error.
        case truncated
        /// The directory is an outdated copy.
        case stale
        /// No command can open the directory.
        case unreadable
        /// The node exited while it was running, and its directory shows no damage.
        case failed
        /// The same as `--lost`, for a node that the cluster may no longer list.
        case lost
    }

    var name: String
    var fault: Fault
    package var url: String?
    package var kind: Membership.Member.Kind?
    package var incarnation: String?
    package var cluster: String?
    package var epoch: UInt64?
    package var lastEntry: EntryID?
    /// The first entry of the log. Compaction has moved the messages of earlier ones.
    package var oldestIndex: UInt64?
    /// The last entry that is known to be corrupt.
    package var lastCorrupt: UInt64?
    /// Every member that the directory knows, including removed ones.
    var members: [ListedNode] = []

    package init(name: String, fault: Fault) {
        self.name = name
        self.fault = fault
    }

    package mutating func add(_ member: Membership.Member) {
        let listed = ListedNode(name: member.id.rawValue, kind: member.kind, url: member.url)
        if !members.contains(listed) { members.append(listed) }
    }

    /// The addresses at which the doctor may find nodes.
    var urls: [String] { ([url].compactMap { $0 } + members.map(\.url)).withoutRepeats.filter(\.isKnownAddress) }

    /// The fault comes last, so that a line that was not copied completely is rejected.
    var text: String {
        let fields: [(String, String?)] = [
            ("id", name), ("url", url), ("kind", kind?.name), ("incarnation", incarnation), ("cluster", cluster),
            ("epoch", epoch?.description), ("lastTerm", lastEntry?.term.rawValue.description),
            ("lastIndex", lastEntry?.index.rawValue.description), ("oldestIndex", oldestIndex?.description),
            ("lastCorrupt", lastCorrupt?.description),
        ]
        let known = fields.compactMap { key, value in value.map { "\(key)=\($0)" } }
        let listed = members.map { "\($0.kind.name)=\($0.name)@\($0.url)" }
        return (known + listed + ["fault=\(fault.rawValue)"]).joined(separator: ",")
    }

    /// The lines that send an operator to the doctor; nil for a single node, which has nobody to compare with.
    package var referral: String? {
        guard members.contains(where: { $0.name != name }) else { return nil }
        let call = DoctorCall(urls: urls, stopped: [self])
        return "For the next step, run this command, with your credentials if the cluster has a secret:\n  "
            + RecoveryStep.shellLine(call.arguments)
    }
}

extension StoppedNode: OptionValue {
    package static let valueName = "line"

    package init(parsing argument: String) throws {
        var fields = Fields()
        var members: [ListedNode] = []
        for field in argument.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            let (key, value) = try Self.halves(of: field, around: "=", form: "KEY=VALUE")
            guard let kind = Membership.Member.Kind(name: key) else {
                try fields.add(key, value)
                continue
            }
            let (name, url) = try Self.halves(of: value[...], around: "@", form: "NAME@URL")
            members.append(ListedNode(name: try NodeName(parsing: name).text, kind: kind, url: try Self.url(url)))
        }
        guard let name = try fields.take("id", { NodeID(named: $0)?.rawValue }),
            let fault = try fields.take("fault", { Fault(rawValue: $0) })
        else { throw Self.invalid("It needs both id and fault") }
        self.init(name: name, fault: fault)
        self.members = members
        url = try fields.take("url") { try Self.url($0) }
        kind = try fields.take("kind") { Membership.Member.Kind(name: $0) }
        incarnation = try fields.take("incarnation") { $0.allSatisfy(\.isHexDigit) ? $0.lowercased() : nil }
        cluster = try fields.take("cluster") { $0.allSatisfy { $0.isHexDigit || $0 == "-" } ? $0.lowercased() : nil }
        epoch = try fields.takeNumber("epoch")
        oldestIndex = try fields.takeNumber("oldestIndex")
        lastCorrupt = try fields.takeNumber("lastCorrupt")
        switch (try fields.takeNumber("lastTerm"), try fields.takeNumber("lastIndex")) {
        case (let term?, let index?): lastEntry = EntryID(term: Term(term), index: LogIndex(index))
        case (nil, nil): break
        default: throw Self.invalid("It needs both lastTerm and lastIndex, or neither")
        }
        if let unknown = fields.values.keys.min() { throw Self.invalid("The key \(unknown) is unknown") }
    }

    private struct Fields {
        var values: [String: String] = [:]

        mutating func add(_ key: String, _ value: String) throws {
            guard values.updateValue(value, forKey: key) == nil else {
                throw StoppedNode.invalid("The key \(key) appears twice")
            }
        }

        mutating func take<Value>(_ key: String, _ parse: (String) throws -> Value?) throws -> Value? {
            guard let text = values.removeValue(forKey: key) else { return nil }
            guard let value = try parse(text) else { throw StoppedNode.invalid("\(text) is not a valid \(key)") }
            return value
        }

        mutating func takeNumber(_ key: String) throws -> UInt64? { try take(key) { UInt64($0) } }
    }

    private static func halves(of text: Substring, around mark: Character, form: String) throws -> (String, String) {
        let parts = text.split(separator: mark, maxSplits: 1)
        guard parts.count == 2 else { throw invalid("\(text) does not have the form \(form)") }
        return (String(parts[0]), String(parts[1]))
    }

    private static func url(_ text: String) throws -> String {
        guard BaseURL.isValidMemberURL(text.replacing("https://", with: "http://")) else {
            throw invalid("\(text) is not the URL of a node")
        }
        return text
    }

    private static func invalid(_ cause: String) -> ValidationError {
        ValidationError("\(PlainText.line(cause)). Copy the whole line that the node or tandem salvage printed.")
    }
}
