import TandemCoding

extension [UInt8] {
    /// A count (1 byte), then each origin's id (8), `scheduled` or 0 (8), and recipient with a length (2).
    mutating func append(origins: [JobOrigin]) {
        append(UInt8(origins.count))
        for origin in origins {
            append(littleEndian: origin.id)
            append(littleEndian: origin.scheduled ?? 0)
            append(origin.recipient.text, lengthBytes: 2)
        }
    }
}

extension ByteReader {
    mutating func origins() throws(ByteCodingError) -> [JobOrigin] {
        var origins: [JobOrigin] = []
        for _ in 0..<(try number(bytes: 1)) {
            let id = try number(bytes: 8)
            let scheduled = try number(bytes: 8)
            let recipient = ExactText(try text(lengthBytes: 2))
            origins.append(JobOrigin(id: id, scheduled: scheduled == 0 ? nil : scheduled, recipient: recipient))
        }
        return origins
    }
}
