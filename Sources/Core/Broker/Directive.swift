package import TandemCoding

/// An entry's instruction to every node, including witnesses.
package enum Directive: Hashable, Sendable {
    /// Sets the retention policy from this entry on.
    case retain(RetentionPolicy)
    /// Removes messages with ids up to this one.
    case forget(through: UInt64)
    /// Invalidates tokens. Since format 3.
    case revoke(Revocation)

    // The fourth format adds these.

    /// Sets the retention policy, and changes the options that are not nil.
    case configure(RetentionPolicy, RetentionOptions)
    case setRule(RetentionRule)
    case removeRule(ExactText)
    /// Lets a witness trim its log through this index. A witness can't read the carries that replaced those entries.
    case cut(through: UInt64)
    /// Starts a new segment and index file on every node, so that all earlier entries can be deleted by the deadline.
    case beginErasure(deadline: Timestamp)
}

/// The encoding of a directive, part of the disk and wire formats. Numbers are little-endian.
///
/// ```
/// kind          1 byte    1 = retain, 2 = forget, 3 = revoke, 4 = configure, 5 = setRule, 6 = removeRule, 7 = cut,
///                         8 = beginErasure
/// retain        8 bytes each: milliseconds, messages, bytes; 0: no limit
/// forget, cut   8 bytes: the last id
/// revoke        see `RevocationList`
/// configure     the fields of retain, then see `RetentionOptions`
/// setRule       see `RetentionRule`
/// removeRule    2 bytes length, UTF-8
/// beginErasure  8 bytes: milliseconds since 1970
/// then any number of extensions, as in a command
/// ```
extension Directive {
    private static let retainKind: UInt64 = 1
    private static let forgetKind: UInt64 = 2
    private static let revokeKind: UInt64 = 3
    private static let configureKind: UInt64 = 4
    private static let setRuleKind: UInt64 = 5
    private static let removeRuleKind: UInt64 = 6
    private static let cutKind: UInt64 = 7
    private static let beginErasureKind: UInt64 = 8

    package static func beginsErasure(_ payload: [UInt8]) -> Bool { payload.first == UInt8(beginErasureKind) }

    package var payload: [UInt8] {
        var payload: [UInt8] = []
        switch self {
        case .retain(let policy):
            payload.append(littleEndian: Self.retainKind, bytes: 1)
            payload.append(policy)
        case .forget(let id):
            payload.append(littleEndian: Self.forgetKind, bytes: 1)
            payload.append(littleEndian: id, bytes: 8)
        case .revoke(let revocation):
            payload.append(littleEndian: Self.revokeKind, bytes: 1)
            revocation.encode(into: &payload)
        case .configure(let policy, let options):
            payload.append(littleEndian: Self.configureKind, bytes: 1)
            payload.append(policy)
            options.encode(into: &payload)
        case .setRule(let rule):
            payload.append(littleEndian: Self.setRuleKind, bytes: 1)
            rule.encode(into: &payload)
        case .removeRule(let name):
            payload.append(littleEndian: Self.removeRuleKind, bytes: 1)
            payload.append(name.text, lengthBytes: 2)
        case .cut(let index):
            payload.append(littleEndian: Self.cutKind, bytes: 1)
            payload.append(littleEndian: index)
        case .beginErasure(let deadline):
            payload.append(littleEndian: Self.beginErasureKind, bytes: 1)
            payload.append(littleEndian: deadline.millisecondsSinceEpoch)
        }
        return payload
    }

    /// Decodes a payload.
    ///
    /// - Throws: `ByteCodingError` if the payload is malformed.
    package init(payload: [UInt8]) throws(ByteCodingError) {
        var reader = ByteReader(payload[...])
        switch try reader.number(bytes: 1) {
        case Self.retainKind: self = .retain(try reader.policy())
        case Self.forgetKind: self = .forget(through: try reader.number(bytes: 8))
        case Self.revokeKind: self = .revoke(try Revocation(from: &reader))
        case Self.configureKind: self = .configure(try reader.policy(), try RetentionOptions(from: &reader))
        case Self.setRuleKind: self = .setRule(try RetentionRule(from: &reader))
        case Self.removeRuleKind: self = .removeRule(ExactText(try reader.text(lengthBytes: 2)))
        case Self.cutKind: self = .cut(through: try reader.number(bytes: 8))
        case Self.beginErasureKind:
            self = .beginErasure(deadline: min(Timestamp(millisecondsSinceEpoch: try reader.number(bytes: 8)), .latest))
        case let kind: throw ByteCodingError("directive \(kind) requires a newer release")
        }
        try reader.skipExtensions()
    }
}

extension [UInt8] {
    mutating func append(_ policy: RetentionPolicy) {
        for limit in [policy.maxAge, policy.maxMessages, policy.maxBytes] {
            append(littleEndian: limit ?? 0, bytes: 8)
        }
    }
}

extension ByteReader {
    mutating func policy() throws(ByteCodingError) -> RetentionPolicy {
        func limit(_ number: UInt64) -> UInt64? { number == 0 ? nil : number }
        return RetentionPolicy(
            maxAge: limit(try number(bytes: 8)),
            maxMessages: limit(try number(bytes: 8)),
            maxBytes: limit(try number(bytes: 8))
        )
    }
}
