package import TandemCoding

/// The positions of a message's fields in its payload, so that a scan can test them without decoding.
package struct StoredFields {
    package let sender: Range<Int>
    package let recipient: Range<Int>
    package let content: Range<Int>
    package private(set) var isJSON = false
    private var attributesStart: Int?

    /// Nil if the payload is not a message.
    package init?(_ payload: [UInt8]) throws(ByteCodingError) {
        guard let layout = try MessageLayout(payload) else { return nil }
        (sender, recipient, content) = (layout.sender, layout.recipient, layout.content)
        var reader = ByteReader(payload[...])
        reader.position = content.upperBound
        while !reader.isAtEnd {
            let tag = UInt8(try reader.number(bytes: 1))
            let value = try reader.skip(lengthBytes: 4)
            if tag == MessageExtras.Tag.json.rawValue { isJSON = true }
            if tag == MessageExtras.Tag.attributes.rawValue { attributesStart = value.lowerBound }
        }
    }

    /// The bytes that a payload has for this attribute.
    package static func encodedAttribute(name: ExactText, value: ExactText) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(name.text, lengthBytes: 2)
        bytes.append(value.text, lengthBytes: 2)
        return bytes
    }

    /// How many of the message's attributes are among these results of `encodedAttribute`.
    package func countAttributes(among wanted: [[UInt8]], in payload: [UInt8]) throws(ByteCodingError) -> Int {
        guard let attributesStart else { return 0 }
        var reader = ByteReader(payload[...])
        reader.position = attributesStart
        var count = 0
        for _ in 0..<(try reader.number(bytes: 1)) {
            let attribute = try reader.skipAttribute()
            let isWanted = payload.withUnsafeBufferPointer { bytes in
                let stored = bytes.extracting(attribute)
                return wanted.contains { $0.withUnsafeBufferPointer { stored.hasSameBytes(as: $0) } }
            }
            if isWanted { count += 1 }
        }
        return count
    }
}
