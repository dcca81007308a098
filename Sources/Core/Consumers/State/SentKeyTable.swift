package import TandemBroker
import TandemCoding
import TandemCollections

/// A message that was stored with `sendOnce`.
package struct SentKey: Hashable, Sendable {
    package let key: UInt128
    package let id: UInt64
    package let since: Timestamp

    static let encodedSize: Int = 30
}

/// The keys under which messages were recently sent to each consumer. They outlive the messages.
struct SentKeyTable: Sendable {
    /// Both maps hold the same messages.
    struct Keys: Sendable {
        fileprivate(set) var byID = SortedMap<UInt64, SentKey>()
        fileprivate(set) var ids = SortedMap<UInt128, UInt64>()

        var encodedSize: Int { byID.count * SentKey.encodedSize }
    }

    /// A consumer without keys has no entry.
    private(set) var byConsumer = SortedMap<ExactText, Keys>()
    private(set) var encodedSize: Int = 0

    mutating func add(_ sent: [SentKey], to name: ExactText) {
        update(name) { keys in
            for entry in sent {
                // Only a salvaged log, which may lack records, can repeat a key.
                if let previous = keys.ids.set(entry.key, entry.id) { keys.byID.remove(previous) }
                keys.byID.set(entry.id, entry)
            }
        }
    }

    mutating func forget(through id: UInt64, of name: ExactText) {
        update(name) { keys in
            while let first = keys.byID.first?.value, first.id <= id {
                keys.byID.remove(first.id)
                keys.ids.remove(first.key)
            }
        }
    }

    mutating func remove(_ name: ExactText) { update(name) { $0 = Keys() } }

    private mutating func update(_ name: ExactText, _ body: (inout Keys) -> Void) {
        // Taking the value out of the map avoids a copy on write.
        var keys = byConsumer.remove(name) ?? Keys()
        func size() -> Int { keys.byID.isEmpty ? 0 : 6 + name.text.utf8.count + keys.encodedSize }
        encodedSize -= size()
        body(&keys)
        encodedSize += size()
        if !keys.byID.isEmpty { byConsumer.set(name, keys) }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(byName: byConsumer) { $0.append(sent: $1.byID.lazy.map { $0.value }) }
    }
}

extension [UInt8] {
    mutating func append(sent: some Sequence<SentKey>) {
        append(list: sent) { bytes, entry in
            bytes.append(littleEndian: UInt64(truncatingIfNeeded: entry.key))
            bytes.append(littleEndian: UInt64(entry.key >> 64))
            bytes.append(littleEndian: entry.id)
            bytes.append(time: entry.since)
        }
    }
}

extension ByteReader {
    mutating func sentKeys() throws(ByteCodingError) -> [SentKey] {
        var sent: [SentKey] = []
        for _ in try items() {
            let (low, high) = try (number(bytes: 8), number(bytes: 8))
            sent.append(try SentKey(key: UInt128(high) << 64 | UInt128(low), id: id(), since: time()))
        }
        return sent
    }
}
