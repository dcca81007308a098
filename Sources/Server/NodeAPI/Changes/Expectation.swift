import TandemAPI
import TandemBroker
import TandemCoding
import TandemConsumers
import TandemHTTPAPI
import TandemNode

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
        let current = try definition(of: kind, change.name).map(Self.document)
        if expected == nil, current == nil { return }
        if let expected, case .object(let members)? = current {
            let isSame = kind.definitionNames.allSatisfy { name in
                let value = members.first { $0.name == name }?.value ?? .null
                let ignored = name == "push" ? PushPatch.readOnlyNames : []
                return Self.isEqual(.other(value), .other(expected[name] ?? .null), ignoring: ignored)
            }
            if isSame { return }
        }
        let detail =
            "The definition has changed since it was read, so this request changed nothing. Check it and retry."
        throw Problem(.preconditionFailed, detail, .init(field: "expected"))
    }

    private static func document(_ bytes: [UInt8]) throws -> JSONDocument {
        try JSONScanner.document(bytes, membersMax: bytes.count, elementsMax: bytes.count)
    }

    /// Ignores spaces, escapes and the order of members.
    private static func isEqual(_ current: JSONDocument, _ given: JSONDocument, ignoring ignored: [String] = []) -> Bool
    {
        guard current != given else { return true }
        switch (current, given) {
        case (.other(.object(let own)), .other(.object(let other))),
            (.other(.array(let own)), .other(.array(let other))):
            // The bound keeps a large body from being parsed into many times its size.
            guard other.count <= 8 * own.count + (16 << 10) else { return false }
            // A content with too many combining marks in a name has no document. It equals only its own bytes.
            guard let own = try? document(Array(own)), let other = try? document(Array(other)) else { return false }
            return isEqual(own, other, ignoring: ignored)
        case (.array(let own, _), .array(let other, _)): return own.elementsEqual(other) { isEqual($0, $1) }
        case (.object(let own), .object(let other)):
            let lists = [own, other].map { $0.filter { !ignored.contains($0.name) }.sorted { $0.name < $1.name } }
            return lists[0].elementsEqual(lists[1]) {
                $0.name == $1.name && isEqual(.other($0.value), .other($1.value))
            }
        default: return false
        }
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
