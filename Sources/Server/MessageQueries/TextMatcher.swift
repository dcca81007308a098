/// Finds a text in a message's content, by comparing lower-cased Unicode scalars.
///
/// It uses the Knuth-Morris-Pratt algorithm, which takes linear time, and it allocates no memory for a content.
final class TextMatcher: Sendable {
    private let scalars: [UInt32]
    /// For each number of matched scalars, how many of them still match after a mismatch.
    private let fallbacks: [Int]
    /// The first scalar if it is ASCII, and otherwise a rare byte.
    private let firstByte: UInt8
    private let lowercase = TextMatcher.lowercaseTable

    /// The first scalar of each scalar's lower case. `lowercaseMapping` is too slow for a scan. Only the first two
    /// planes have letters with a case.
    private static let lowercaseTable: [UInt32] = (0..<0x20000).map { (value: UInt32) in
        guard let properties = Unicode.Scalar(value)?.properties, properties.changesWhenLowercased else { return value }
        return properties.lowercaseMapping.unicodeScalars.first?.value ?? value
    }
    /// İ is the only letter whose lower case has a second scalar.
    private static let dottedCapitalI: UInt32 = 0x130
    private static let combiningDot: UInt32 = 0x307

    init(_ text: String) {
        precondition(!text.isEmpty, "the text of a search is empty")
        scalars = text.unicodeScalars.flatMap(\.properties.lowercaseMapping.unicodeScalars).map(\.value)
        firstByte = UInt8(min(scalars[0], 0x7F))
        var fallbacks = [0, 0]
        for scalar in scalars.dropFirst() {
            var matched = fallbacks[fallbacks.count - 1]
            while matched > 0, scalars[matched] != scalar { matched = fallbacks[matched] }
            fallbacks.append(scalars[matched] == scalar ? matched + 1 : 0)
        }
        self.fallbacks = fallbacks
    }

    func occurs(in content: UnsafeBufferPointer<UInt8>, isJSON: Bool) -> Bool {
        var reader = ScalarReader(content, decodesEscapes: isJSON)
        var matched = 0
        while matched < scalars.count {
            if matched == 0 { reader.skipASCII(before: firstByte) }
            guard let scalar = reader.next() else { return false }
            matched = advance(matched, by: scalar < lowercase.count ? lowercase[Int(scalar)] : scalar)
            if scalar == Self.dottedCapitalI, matched < scalars.count {
                matched = advance(matched, by: Self.combiningDot)
            }
        }
        return true
    }

    /// The number of matched scalars after one more scalar of the content.
    @inline(__always) private func advance(_ matched: Int, by scalar: UInt32) -> Int {
        var matched = matched
        while scalars[matched] != scalar {
            guard matched > 0 else { return 0 }
            matched = fallbacks[matched]
        }
        return matched + 1
    }
}
