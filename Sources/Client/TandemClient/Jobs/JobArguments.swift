/// Binds `args` and `kwargs` to a job's properties, as Python binds them to a function's parameters.
final class JobArguments {
    /// The arguments that no property has used yet.
    private var positional: ArraySlice<any Decoder>
    private var named: [String: any Decoder]
    private var bound: [String: any Decoder] = [:]
    /// The property that is being decoded. The errors of `JSONDecoder` know only its position, or no path at all.
    private var current: (any CodingKey)?

    init(positional: [any Decoder], named: [String: any Decoder]) {
        self.positional = positional[...]
        self.named = named
    }

    /// Rejects unused arguments, so that an old worker does not run a newer job without a part of it.
    func decode<Job: Decodable>(_ type: Job.Type) throws(ContentError) -> Job {
        let job: Job
        do {
            job = try Job(from: self)
        } catch {
            var explained = ContentError(error)
            // A path starts with `args` and a position, or with `kwargs` and a name.
            if let current { explained.path = [FieldName(current.stringValue)] + explained.path.dropFirst(2) }
            throw explained
        }
        if let name = named.keys.min() {
            throw ContentError(path: [FieldName(name)], reason: bound[name] == nil ? "unknown" : "also given in args")
        }
        guard positional.isEmpty else {
            throw ContentError(path: [FieldName("args")], reason: "too many values; the job has \(bound.count)")
        }
        return job
    }

    private func argument(for key: some CodingKey) -> (any Decoder)? {
        let name = key.stringValue
        if bound[name] == nil { bound[name] = positional.popFirst() ?? named.removeValue(forKey: name) }
        return bound[name]
    }

    private func read<Value>(_ key: some CodingKey, with body: (any Decoder) throws -> Value) throws -> Value {
        current = key
        guard let argument = argument(for: key) else {
            throw DecodingError.keyNotFound(key, .init(codingPath: [], debugDescription: "missing"))
        }
        let value = try body(argument)
        current = nil
        return value
    }
}

extension JobArguments: Decoder {
    private static let needsKeys = ContentError(reason: "the job's type must decode from a keyed container")

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Container(arguments: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw Self.needsKeys }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw Self.needsKeys }

    private struct Container<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let arguments: JobArguments

        var codingPath: [any CodingKey] { [] }
        var allKeys: [Key] { Set(arguments.named.keys).union(arguments.bound.keys).compactMap(Key.init(stringValue:)) }

        func contains(_ key: Key) -> Bool { arguments.argument(for: key) != nil }

        func decodeNil(forKey key: Key) throws -> Bool {
            try arguments.read(key) { try $0.singleValueContainer().decodeNil() }
        }

        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try arguments.read(key) { try $0.singleValueContainer().decode(type) }
        }

        func nestedContainer<Inner>(keyedBy type: Inner.Type, forKey key: Key) throws -> KeyedDecodingContainer<Inner> {
            try arguments.read(key) { try $0.container(keyedBy: type) }
        }

        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try arguments.read(key) { try $0.unkeyedContainer() }
        }

        func superDecoder() throws -> any Decoder { try arguments.read(FieldName("super")) { $0 } }
        func superDecoder(forKey key: Key) throws -> any Decoder { try arguments.read(key) { $0 } }
    }
}
