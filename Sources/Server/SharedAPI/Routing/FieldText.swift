// Parts of header fields and parameters.
extension StringProtocol {
    /// The text without the white space that HTTP allows around parts of a field.
    var trimmed: SubSequence {
        let isSpace: (Character) -> Bool = { $0 == " " || $0 == "\t" }
        guard let start = firstIndex(where: { !isSpace($0) }), let end = lastIndex(where: { !isSpace($0) }) else {
            return self[endIndex...]
        }
        return self[start...end]
    }
}

extension FixedWidthInteger {
    /// Parses decimal digits only, without a sign or spaces.
    package init?(decimalDigits text: some StringProtocol) {
        guard text.utf8.allSatisfy({ $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }) else { return nil }
        self.init(text, radix: 10)
    }
}
