package import TandemCoding

extension Command {
    /// The ids that a message succeeds, read without decoding it: its `scheduled`, and those of its origins.
    ///
    /// A message's *successors* are its copies in `deadTo`, and the messages that a redrive has made of them. That of
    /// a schedule is the message that it has become.
    package static func predecessors(of payload: [UInt8]) throws(ByteCodingError) -> [UInt64] {
        guard let layout = try MessageLayout(payload) else { return [] }
        var reader = ByteReader(payload[...])
        reader.position = layout.content.upperBound
        var ids: [UInt64] = []
        while !reader.isAtEnd {
            let tag = MessageExtras.Tag(rawValue: UInt8(try reader.number(bytes: 1)))
            let bytes = try reader.skip(lengthBytes: 4)
            var value = ByteReader(payload[bytes])
            switch tag {
            // Each of these values begins with the id.
            case .scheduled, .dead, .deadScheduled: ids.append(try value.number(bytes: 8))
            case .earlierOrigins: ids += try value.origins().flatMap(\.ids)
            default: break
            }
        }
        return ids
    }
}
