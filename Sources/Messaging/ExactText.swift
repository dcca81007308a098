import Coding

/// Text that is compared byte by byte in UTF-8, above all names. Swift's own strings are equal if Unicode takes them
/// for the same text, such as `Zoë` with one letter and with two dots added to an `e`.
package struct ExactText: Hashable, Sendable {
    package let text: String

    package init(_ text: String) { self.text = text }

    package static func == (left: ExactText, right: ExactText) -> Bool {
        guard left.text.utf8.count == right.text.utf8.count else { return false }
        return left.text.withBytes { left in right.text.withBytes { left.hasSameBytes(as: $0) } }
    }

    /// Not the string's own hash, which all spellings of a name would share.
    package func hash(into hasher: inout Hasher) {
        text.withBytes { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        hasher.combine(0xFF as UInt8)
    }
}

extension ExactText: ExpressibleByStringLiteral {
    package init(stringLiteral value: String) { self.init(value) }
}
