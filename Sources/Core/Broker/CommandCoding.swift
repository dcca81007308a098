package import TandemCoding

/// The encoding of a command, part of the disk and wire formats. Numbers are little-endian.
///
/// ```
/// kind     1 byte    1 = message
/// hlc      8 bytes   stamped by the primary when it accepts the proposal
/// sender     2 bytes length, UTF-8
/// recipient  2 bytes length, UTF-8
/// content    4 bytes length, UTF-8
/// then any number of extensions: tag 1 byte, length 4 bytes, bytes
///
/// 1 = when the message expires, as `Expiry` codes it; written since the second format
/// 2 and above = see `MessageExtras.Tag`
/// 128 = the idempotency key, in the first message that was written under it
///   count      4 bytes   messages written under it
///   scope      1 byte length, ASCII
///   text       the rest, ASCII
/// ```
/// A reader skips extensions with a tag of 128 and above that it does not know, and refuses others: a newer version
/// uses the tag to indicate whether an older one may safely ignore the extension.
extension Command {
    static let messageKind: UInt8 = 1
    private static let stampRange = 1..<9
    private static let expiryTag: UInt8 = 1
    private static let keyTag: UInt8 = 128

    /// The payloads of messages that are written together under one key.
    package static func unstampedPayloads(of drafts: [Draft], key: IdempotencyKey? = nil) -> [[UInt8]] {
        adding(key, to: drafts.map(unstampedPayload))
    }

    /// Stores the key of a write in its first payload.
    package static func adding(_ key: IdempotencyKey?, to payloads: [[UInt8]]) -> [[UInt8]] {
        var payloads = payloads
        if let key, !payloads.isEmpty { append(StoredKey(key: key, count: UInt32(payloads.count)), to: &payloads[0]) }
        return payloads
    }

    /// Stores one key in each payload, as if each message were written alone.
    package static func adding(each keys: [IdempotencyKey], to payloads: [[UInt8]]) -> [[UInt8]] {
        precondition(keys.count == payloads.count, "\(payloads.count) messages have \(keys.count) keys")
        return zip(keys, payloads).map { key, payload in
            var payload = payload
            append(StoredKey(key: key, count: 1), to: &payload)
            return payload
        }
    }

    static func append(_ stored: StoredKey, to payload: inout [UInt8]) {
        let (scope, text) = (stored.key.scope.utf8, stored.key.text.utf8)
        payload.append(keyTag)
        payload.append(littleEndian: UInt64(5 + scope.count + text.count), bytes: 4)
        payload.append(littleEndian: UInt64(stored.count), bytes: 4)
        payload.append(stored.key.scope, lengthBytes: 1)
        payload.append(contentsOf: text)
    }

    /// Reads a message's idempotency key without decoding the message; nil if it has none. Only the first message of a
    /// write stores the key.
    ///
    /// - Throws: like `init(payload:)`, for the part that is read.
    package static func key(of payload: [UInt8]) throws(ByteCodingError) -> StoredKey? {
        guard var reader = try findExtension(in: keyTag...keyTag, payload) else { return nil }
        let length = Int(try reader.number(bytes: 4))
        let count = UInt32(try reader.number(bytes: 4))
        let scope = try reader.text(lengthBytes: 1)
        let text = try reader.text(length: length - 5 - scope.utf8.count)
        guard count > 0, let key = IdempotencyKey(text, scope: scope) else {
            throw ByteCodingError("\"\(text)\" is not a valid idempotency key")
        }
        return StoredKey(key: key, count: count)
    }

    /// Whether a message expires, read without decoding it.
    ///
    /// - Throws: like `init(payload:)`, for the part that is read.
    package static func expires(_ payload: [UInt8]) throws(ByteCodingError) -> Bool {
        try findExtension(in: expiryTag...expiryTag, payload) != nil
    }

    /// When a message expires, read without decoding it; nil if it never does.
    package static func expiry(of payload: [UInt8]) throws(ByteCodingError) -> Timestamp? {
        guard var reader = try findExtension(in: expiryTag...expiryTag, payload) else { return nil }
        _ = try reader.number(bytes: 4)
        return try reader.expiry().moment(since: messageStamp(of: payload).timestamp)
    }

    /// Whether a message has this field, read without decoding it.
    package static func has(_ tag: MessageExtras.Tag, in payload: [UInt8]) throws(ByteCodingError) -> Bool {
        try findExtension(in: tag.rawValue...tag.rawValue, payload) != nil
    }

    /// Whether a message has any field besides its sender, recipient and content. An idempotency key is not a field.
    package static func hasOptionalFields(_ payload: [UInt8]) throws(ByteCodingError) -> Bool {
        try findExtension(in: 0...keyTag - 1, payload) != nil
    }

    /// The fields by which a message is routed, read without copying the content; nil for other commands.
    ///
    /// - Throws: like `init(payload:)`, for the part that is read.
    package static func envelope(of payload: [UInt8]) throws(ByteCodingError) -> Envelope? {
        try Envelope(payload: payload[...])
    }

    /// Like `envelope(of:)`, but the result has no attributes. Instead of decoding them, it passes the stored bytes of
    /// each to `visitAttribute`. See `StoredFields.encodedAttribute`.
    package static func envelope(of payload: [UInt8], visitAttribute: (ArraySlice<UInt8>) -> Void)
        throws(ByteCodingError) -> Envelope?
    {
        var attributeBytes: Range<Int>?
        let envelope = try Envelope(payload: payload[...], attributeBytes: &attributeBytes)
        guard let bytes = attributeBytes else { return envelope }
        var reader = ByteReader(payload[bytes])
        for _ in 0..<(try reader.number(bytes: 1)) { visitAttribute(payload[try reader.skipAttribute()]) }
        return envelope
    }

    /// A reader that is just after the first of these tags; nil if the payload has none of them.
    @inline(__always)
    private static func findExtension(in tags: ClosedRange<UInt8>, _ payload: [UInt8]) throws(ByteCodingError)
        -> ByteReader?
    {
        var reader = ByteReader(payload[...])
        if payload.first == RecordPayload.kind {
            _ = try RecordPayload.body(from: &reader)
        } else {
            reader.position = try MessageLayout(payload)?.content.upperBound ?? payload.count
        }
        while !reader.isAtEnd {
            if tags.contains(UInt8(try reader.number(bytes: 1))) { return reader }
            try reader.skip(lengthBytes: 4)
        }
        return nil
    }

    /// The payload of a message before it is stamped: its clock reading is zero.
    package static func unstampedPayload(of draft: Draft) -> [UInt8] { draft.withBytes(unstampedPayload(ofBytes:)) }

    package static func unstampedPayload(ofBytes draft: DraftBytes) -> [UInt8] {
        let contentStart = 17 + draft.sender.count + draft.recipient.count
        var payload: [UInt8] = []
        // Leave space for the usual extensions, so that appending them does not copy the content.
        let extensionBytes = draft.expires == nil && draft.extras.isEmpty ? 0 : 96 + draft.extras.attributeBytes
        payload.reserveCapacity(contentStart + draft.content.count + extensionBytes)
        payload.append(atMost: contentStart) { bytes in
            bytes.write(littleEndian: messageKind)
            bytes.write(littleEndian: HybridTimestamp.zero.rawValue)
            bytes.write(draft.sender, length: UInt16.self)
            bytes.write(draft.recipient, length: UInt16.self)
            bytes.write(littleEndian: UInt32(draft.content.count))
        }
        payload.append(bytes: draft.content)
        if let expiry = draft.expires {
            payload.append(expiryTag)
            payload.append(littleEndian: UInt64(Expiry.byteCount), bytes: 4)
            expiry.append(to: &payload)
        }
        if !draft.extras.isEmpty { draft.extras.append(to: &payload) }
        return payload
    }

    /// Decodes a payload that `unstampedPayload` has made in this process.
    package static func draft(ofOwn payload: [UInt8]) -> Draft {
        guard case .message(let draft, _)? = try? Command(payload: payload) else {
            preconditionFailure("a payload that this process encoded is invalid")
        }
        return draft
    }

    /// Adds the `scheduled` field to a payload that lacks it.
    package static func markScheduled(_ payload: inout [UInt8], as id: UInt64) {
        payload.appendExtension(.scheduled) { $0.append(littleEndian: id) }
    }

    /// Makes a relative expiry in one of this process's own payloads count from `start` instead of from its stamp.
    package static func startExpiry(of payload: inout [UInt8], at start: Timestamp) {
        guard (try? expires(payload)) == true else { return }
        var draft = Self.draft(ofOwn: payload)
        draft.expires = draft.expires.map { .at($0.moment(since: start)) }
        payload = unstampedPayload(of: draft)
    }

    /// Sets the clock reading in place, without decoding.
    package static func stamp(_ payload: inout [UInt8], with hlc: HybridTimestamp) {
        precondition(payload.count >= stampRange.upperBound, "a payload of \(payload.count) bytes has no stamp")
        payload.withUnsafeMutableBytes {
            $0.storeBytes(of: hlc.rawValue.littleEndian, toByteOffset: stampRange.lowerBound, as: UInt64.self)
        }
    }

    package static func stamped(_ payload: [UInt8], with hlc: HybridTimestamp) -> [UInt8] {
        // Copying explicitly is cheaper than the implicit copy-on-write.
        var copy = payload.withUnsafeBufferPointer { Array($0) }
        stamp(&copy, with: hlc)
        return copy
    }

    /// The clock reading, read without decoding the rest; nil if the payload is too short.
    package static func stamp(of payload: [UInt8]) -> HybridTimestamp? {
        guard payload.count >= stampRange.upperBound else { return nil }
        return HybridTimestamp(rawValue: payload.littleEndian(at: stampRange.lowerBound))
    }

    /// The clock reading of a message, read without decoding its content.
    ///
    /// - Throws: `ByteCodingError` if the payload is not a message.
    package static func messageStamp(of payload: [UInt8]) throws(ByteCodingError) -> HybridTimestamp {
        var reader = ByteReader(payload[...])
        try requireMessage(&reader)
        return HybridTimestamp(rawValue: try reader.number(bytes: 8))
    }

    @inline(__always) private static func requireMessage(_ reader: inout ByteReader) throws(ByteCodingError) {
        let kind = try reader.number(bytes: 1)
        guard kind == UInt64(messageKind) else {
            throw ByteCodingError("command kind \(kind) requires a newer release")
        }
    }

    /// Sender and recipient, read without decoding the content; nil for other commands.
    ///
    /// - Throws: like `init(payload:)`, for the part that is read.
    package static func parties(
        of payload: [UInt8]
    ) throws(ByteCodingError) -> (sender: String, recipient: String)? {
        var reader = ByteReader(payload[...])
        guard try reader.number(bytes: 1) == UInt64(messageKind) else { return nil }
        _ = try reader.number(bytes: 8)
        let sender = try reader.text(lengthBytes: 2)
        return (sender, try reader.text(lengthBytes: 2))
    }

    /// The payload of this command.
    package var payload: [UInt8] {
        switch self {
        case .message(let draft, let hlc):
            var payload = Self.unstampedPayload(of: draft)
            Self.stamp(&payload, with: hlc)
            return payload
        }
    }

    /// Decodes a payload.
    ///
    /// - Throws: `ByteCodingError` if the payload is malformed.
    package init(payload: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(payload[...])
        try Self.requireMessage(&reader)
        let hlc = HybridTimestamp(rawValue: try reader.number(bytes: 8))
        let sender = try reader.text(lengthBytes: 2)
        let recipient = try reader.text(lengthBytes: 2)
        let content = try reader.text(lengthBytes: 4)
        var draft = Draft(sender: sender, recipient: recipient, content: content)
        try reader.readExtensions { tag, reader throws(ByteCodingError) in
            if tag == Self.expiryTag {
                draft.expires = try reader.expiry()
                return true
            }
            guard let tag = MessageExtras.Tag(rawValue: UInt8(tag)) else { return false }
            try draft.extras.read(tag, from: &reader)
            return true
        }
        self = .message(draft, hlc: hlc)
    }
}

extension [UInt8] {
    /// Appends an extension's tag, the length of its value, and the value.
    mutating func appendExtension(_ tag: MessageExtras.Tag, _ appendValue: (inout [UInt8]) -> Void) {
        append(tag.rawValue)
        append(littleEndian: UInt32(0))
        let start = count
        appendValue(&self)
        Swift.withUnsafeBytes(of: UInt32(count - start).littleEndian) { replaceSubrange(start - 4..<start, with: $0) }
    }
}
