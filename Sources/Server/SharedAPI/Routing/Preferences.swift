/// The client's preferences (RFC 7240). Unknown ones are ignored, as the RFC requires. If a preference is repeated, the
/// first value applies.
package struct Preferences: Equatable {
    package enum Return: String {
        /// Only the ids are returned.
        case minimal
        /// The whole message is returned.
        case representation
    }

    private static let keepAliveSecondsRange: ClosedRange<UInt64> = 1...3600

    package let `return`: Return?
    /// The interval between the keep-alives of an idle stream, limited to what the server supports.
    let keepAliveSeconds: UInt64?

    package init(_ prefer: String?) {
        let range = Self.keepAliveSecondsRange
        `return` = Self.value(of: "return", in: prefer).flatMap { Return(rawValue: String($0)) }
        keepAliveSeconds = Self.value(of: "keep-alive", in: prefer)
            .flatMap { UInt64(decimalDigits: $0) }
            .map { min(max($0, range.lowerBound), range.upperBound) }
    }

    private static func value(of name: String, in prefer: String?) -> Substring? {
        guard let prefer else { return nil }
        for preference in prefer.split(separator: ",") {
            let token = preference.prefix { $0 != ";" }
            let pair = token.split(separator: "=", maxSplits: 1)
            guard pair.count == 2, pair[0].trimmed.lowercased() == name else { continue }
            let value = pair[1].trimmed
            let isQuoted = value.count >= 2 && value.hasPrefix("\"") && value.hasSuffix("\"")
            return isQuoted ? value.dropFirst().dropLast() : value
        }
        return nil
    }
}
