import TandemCoding

/// The parts of the retention policy that the fourth format adds. In a change, nil leaves an option as it is.
package struct RetentionOptions: Hashable, Sendable {
    package static let eraseWithinMin: Duration = .seconds(60)

    /// The time limit, in milliseconds, for erasing removed content from the disks. In a change, 0 turns erasure off.
    package var eraseWithin: UInt64?
    /// Whether to refuse writes to a recipient whose unhandled messages exceed its share of `maxBytes`, which is the
    /// default. Otherwise those messages are removed.
    package var refusesWhenFull: Bool?
    /// Whether a `keep` consumer protects only its own messages. Otherwise it holds the whole log.
    package var keepsPerMessage: Bool?

    package init(eraseWithin: UInt64? = nil, refusesWhenFull: Bool? = nil, keepsPerMessage: Bool? = nil) {
        self.eraseWithin = eraseWithin
        self.refusesWhenFull = refusesWhenFull
        self.keepsPerMessage = keepsPerMessage
    }

    package var isEmpty: Bool { self == RetentionOptions() }
    package var dropsWhenFull: Bool { refusesWhenFull == false }

    package mutating func apply(_ change: RetentionOptions) {
        if let time = change.eraseWithin { eraseWithin = time == 0 ? nil : time }
        refusesWhenFull = change.refusesWhenFull ?? refusesWhenFull
        keepsPerMessage = change.keepsPerMessage ?? keepsPerMessage
    }

    /// Each option is its value plus one, or 0 for nil: 8 bytes for `eraseWithin`, then 1 byte for each flag.
    func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: eraseWithin.map { $0 + 1 } ?? 0)
        for flag in [refusesWhenFull, keepsPerMessage] { bytes.append(flag.map { $0 ? 2 : 1 } ?? 0) }
    }

    init(from reader: inout ByteReader) throws(ByteCodingError) {
        func option(bytes: Int) throws(ByteCodingError) -> UInt64? {
            let number = try reader.number(bytes: bytes)
            return number == 0 ? nil : number - 1
        }
        eraseWithin = try option(bytes: 8)
        refusesWhenFull = try option(bytes: 1).map { $0 == 1 }
        keepsPerMessage = try option(bytes: 1).map { $0 == 1 }
    }
}
