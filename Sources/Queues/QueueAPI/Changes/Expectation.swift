import TandemAPI
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemNodeRuntime
import TandemSharedAPI

/// Compares the `expected` of listed changes with the current definitions.
struct Expectation {
    let snapshot: ConsumerSnapshot
    let status: ReplicaStatus
    let caller: Caller

    /// The resource as a `GET` shows it; nil if it is missing or hidden from the caller.
    func definition(of kind: ResourceKind, _ name: ExactText) -> [UInt8]? {
        switch kind {
        case .consumer:
            guard let consumer = try? caller.viewedConsumer(name, in: snapshot) else { return nil }
            return .object { $0.add(consumer, for: caller) }
        case .policy: return JSONText.bytes(of: MessageRetention(status))
        case .rule: return status.compaction.rules[name].map { JSONText.bytes(of: MessageRetention.Rule($0)) }
        case .hook:
            guard let hook = try? Hook.visible(snapshot.state.hooks[name], to: caller) else { return nil }
            return .object { $0.add(hook) }
        case .recurring: return (try? Recurring.visible(snapshot.state.recurring[name], to: caller))?.definition.json
        }
    }

    func verify(_ change: ListedChange, of kind: ResourceKind) throws {
        guard change.fields.mentions("expected") else { return }
        let expected = try change.fields.object("expected")
        let current = try definition(of: kind, change.name).map { try Self.parts(of: $0[...]) }
        if expected == nil, current == nil { return }
        if let expected, let members = current {
            let isSame = try kind.definitionNames.allSatisfy { name in
                let value = members.first { $0.name == ExactText(name) }?.value ?? .null
                let ignored = name == "push" ? PushPatch.readOnlyNames.map { ExactText($0) } : []
                return try Self.isEqual(value, expected[name] ?? .null, ignoring: ignored)
            }
            if isSame { return }
        }
        let detail =
            "The definition has changed since it was read, so this request changed nothing. Check it and retry."
        throw Problem(.preconditionFailed, detail, .init(field: "expected"))
    }

    /// Ignores spaces, escapes and the order of members.
    private static func isEqual(
        _ current: JSONDocument.Value,
        _ given: JSONDocument.Value,
        ignoring ignored: [ExactText]
    )
        throws -> Bool
    {
        guard current != given else { return true }
        switch (current, given) {
        case (.object(let own), .object(let other)), (.array(let own), .array(let other)):
            // The bound keeps a large body from being parsed into many times its size.
            guard other.count <= 8 * own.count + (16 << 10) else { return false }
            let lists = try [own, other].map { try parts(of: $0).filter { !ignored.contains($0.name) } }
            return try lists[0].elementsEqual(lists[1]) {
                try $0.name == $1.name && isEqual($0.value, $1.value, ignoring: [])
            }
        default: return false
        }
    }

    /// An object's members by name, or an array's elements with empty names. A message's content can have any names.
    private static func parts(of source: ArraySlice<UInt8>) throws -> [(name: ExactText, value: JSONDocument.Value)] {
        var parts: [(name: ExactText, value: JSONDocument.Value)] = []
        var scanner = JSONScanner(Array(source))
        guard scanner.isAt("{") else {
            try scanner.array { scanner throws(JSONSyntaxError) in parts.append(("", try scanner.value())) }
            return parts
        }
        try scanner.members { scanner throws(JSONSyntaxError) in
            parts.append((ExactText(try scanner.freeMemberName()), try scanner.value()))
        }
        return parts.sorted { $0.name < $1.name }
    }
}

extension Recurring.Definition {
    var json: [UInt8] {
        .object { json in
            json.add(timetable)
            json.append(jsonKey: "message")
            json.append(json: draft, embeddingJSON: true)
        }
    }
}
