import TandemCoding
import TandemHTTPTransport
import TandemRaft
import TandemStorage

/// The binary form of an RPC or reply: a marker byte, the envelope, any log entries, and a CRC-32C of all that.
///
/// Fields are identified only by their order, so a change to them requires a new `CompactMediaType.name`.
/// Integers have a fixed width, strings and collections start with a 4-byte count, and optional fields start with 0
/// (absent) or 1. Instead of entries, a reply has the byte 1 if the node's disk is slow.
package enum CompactFrame {
    /// No JSON text starts with this byte.
    private static let marker: UInt8 = 0xB1
    private static let checksumBytes = 4

    package static func matches(_ bytes: [UInt8]) -> Bool { bytes.first == marker }

    static func encode(_ envelope: some WireValue, entries: [Entry] = [], trailer: [UInt8] = []) throws -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(320 + EntryCoding.size(of: entries))
        bytes.append(marker)
        try envelope.write(compactTo: &bytes)
        EntryCoding.append(entries, to: &bytes)
        bytes += trailer
        bytes.append(littleEndian: bytes[...].checksum)
        return bytes
    }

    /// Decodes a value at the start of a frame, and returns the bytes between it and the checksum.
    static func decode<Value: WireValue>(
        _ type: Value.Type,
        from bytes: [UInt8]
    ) throws(ByteCodingError) -> (Value, following: ArraySlice<UInt8>) {
        let end = bytes.count - checksumBytes
        guard end > 0, matches(bytes), bytes.littleEndian(at: end) == bytes[..<end].checksum else {
            throw ByteCodingError("the body was corrupted in transit: its checksum does not match")
        }
        var reader = ByteReader(bytes[1..<end])
        return (try Value(compact: &reader), bytes[reader.position..<end])
    }
}

// A compact reply ends with one more byte if the sender's disk is slow. Every release ignores what follows a reply.
extension ReplyEnvelope {
    private static var slowDiskTrailer: UInt8 { 1 }

    func compactFrame() throws -> [UInt8] {
        try CompactFrame.encode(self, trailer: diskSlow == true ? [Self.slowDiskTrailer] : [])
    }

    /// Decodes a reply in either encoding.
    static func decode(from response: HTTPClientResponse) throws -> Self {
        guard CompactFrame.matches(response.body) else { return try WireJSON.decode(Self.self, from: response) }
        var (reply, trailer) = try CompactFrame.decode(Self.self, from: response.body)
        if trailer.popFirst() == slowDiskTrailer { reply.diskSlow = true }
        return reply
    }
}
