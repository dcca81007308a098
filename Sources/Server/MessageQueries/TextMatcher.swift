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

    /// The first scalar of each scalar's lower case, which turns İ into i. `lowercaseMapping` is too slow for a scan.
    /// Only the first two planes have letters with a case.
    private static let lowercaseTable: [UInt32] = (0..<0x20000).map { (value: UInt32) in
        if value == finalSigma { return sigma }
        guard let properties = Unicode.Scalar(value)?.properties, properties.changesWhenLowercased else { return value }
        return properties.lowercaseMapping.unicodeScalars.first?.value ?? value
    }
    private static let finalSigma: UInt32 = 0x3C2
    private static let sigma: UInt32 = 0x3C3
    private static let smallI: UInt32 = 0x69
    /// It is ignored after i, because the full lower case of İ has it there.
    private static let combiningDot: UInt32 = 0x307

    init(_ text: [Unicode.Scalar]) {
        var scalars: [UInt32] = []
        for scalar in text.map(\.value) {
            // A dot at the start of the text may follow an i in the content.
            if scalar == Self.combiningDot, scalars.isEmpty || scalars.last == Self.smallI { continue }
            scalars.append(Self.lowercased(scalar, by: lowercase))
        }
        self.scalars = scalars
        firstByte = UInt8(min(scalars.first ?? 0, 0x7F))
        var fallbacks = [0, 0]
        for scalar in scalars.dropFirst() {
            var matched = fallbacks[fallbacks.count - 1]
            while matched > 0, scalars[matched] != scalar { matched = fallbacks[matched] }
            fallbacks.append(scalars[matched] == scalar ? matched + 1 : 0)
        }
        self.fallbacks = fallbacks
    }

    /// Reads up to the end of the first match, or else to the end of the content.
    func occurs(in reader: inout ScalarReader) -> Bool {
        var matched = 0
        while matched < scalars.count {
            if matched == 0 { reader.skipASCII(before: firstByte) }
            guard let scalar = reader.next() else { return false }
            if scalar == Self.combiningDot, matched > 0, scalars[matched - 1] == Self.smallI { continue }
            matched = advance(matched, by: Self.lowercased(scalar, by: lowercase))
        }
        return true
    }

    @inline(__always) private static func lowercased(_ scalar: UInt32, by table: [UInt32]) -> UInt32 {
        scalar < table.count ? table[Int(scalar)] : scalar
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
