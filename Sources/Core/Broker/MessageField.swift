/// A field that the sender of a message can set. Error messages list the fields in this order.
enum MessageField: UInt8, CaseIterable {
    case sender, recipient, content, contentType, attributes, expires, deliver, group, priority, key

    /// The name in JSON and in forms. It uses reflection, so it is too slow to call for each message.
    var name: String { "\(self)" }

    var isRequired: Bool { self == .sender || self == .recipient || self == .content }

    /// Whether the field is optional, and does not describe the content.
    var isMetadata: Bool { !isRequired && self != .contentType }

    /// Whether the field is optional, and a form can set it.
    var isOptionalText: Bool { !isRequired && self != .attributes }
}

/// A set of fields that needs no allocation.
struct MessageFieldSet: Equatable {
    private var bits: UInt16 = 0

    func contains(_ field: MessageField) -> Bool { bits & Self.bit(of: field) != 0 }

    mutating func insert(_ field: MessageField) { bits |= Self.bit(of: field) }

    mutating func remove(_ field: MessageField) { bits &= ~Self.bit(of: field) }

    @inline(__always) private static func bit(of field: MessageField) -> UInt16 {
        assert(field.rawValue < UInt16.bitWidth, "each field needs a bit")
        return 1 &<< UInt16(field.rawValue)
    }
}
