package import TandemCoding

/// A summary of a write that has an idempotency key. Compaction keeps it, so that a retry is still recognized after
/// the messages are removed. It holds no content and no names.
package struct KeyStub: Hashable, Sendable {
    package static let byteCount: Int = 52

    package let ids: ClosedRange<UInt64>
    /// The timestamp of the write's first entry. Its other entries have consecutive timestamps.
    package let stamp: HybridTimestamp
    package let key: Fingerprint
    private let request: Fingerprint
    /// Whether the key is that of a webhook, whose provider may retry for days. Since format 5.
    package var isLasting = false

    /// Set in the stored count for `isLasting`.
    private static let lastingBit: UInt32 = 1 << 31

    /// - Parameter payloads: the stored entries of the write, starting with the one that has the key.
    package init(_ stored: StoredKey, at id: UInt64, payloads: some Sequence<[UInt8]>) {
        var unkeyed = Array(payloads.prefix(Int(stored.count)))
        var keyBytes: [UInt8] = []
        Command.append(stored, to: &keyBytes)
        ids = id...id + UInt64(stored.count) - 1
        stamp = Command.stamp(of: unkeyed[0]) ?? .zero
        key = stored.key.fingerprint
        // The key is the last extension.
        unkeyed[0].removeLast(keyBytes.count)
        request = Self.fingerprint(of: unkeyed)
    }

    /// Whether a retry has the same messages.
    ///
    /// - Parameter payloads: the messages of the retry, encoded without the idempotency key.
    package func matches(_ payloads: [[UInt8]]) -> Bool { request == Self.fingerprint(of: payloads) }

    private static func fingerprint(of payloads: [[UInt8]]) -> Fingerprint {
        var parts: [UInt8] = []
        // The kind and the stamp are not part of the request.
        for payload in payloads { Fingerprint(of: payload.dropFirst(9)).encode(into: &parts) }
        return Fingerprint(of: parts[...])
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: ids.lowerBound)
        bytes.append(littleEndian: UInt32(ids.count) | (isLasting ? Self.lastingBit : 0))
        bytes.append(littleEndian: stamp.rawValue)
        key.encode(into: &bytes)
        request.encode(into: &bytes)
    }

    init(from reader: inout ByteReader) throws(ByteCodingError) {
        let first = try reader.index()
        let field = UInt32(try reader.number(bytes: 4))
        let count = UInt64(field & ~Self.lastingBit)
        isLasting = field & Self.lastingBit != 0
        guard count > 0 else { throw ByteCodingError("a key has no messages") }
        ids = first...first + count - 1
        stamp = HybridTimestamp(rawValue: try reader.number(bytes: 8))
        key = try Fingerprint(from: &reader)
        request = try Fingerprint(from: &reader)
    }
}

extension IdempotencyKey {
    package var fingerprint: Fingerprint {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(1 + scope.utf8.count + text.utf8.count)
        bytes.append(scope, lengthBytes: 1)
        bytes.append(text)
        return Fingerprint(of: bytes[...])
    }
}
