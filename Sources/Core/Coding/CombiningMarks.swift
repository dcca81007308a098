/// The limit on combining marks in a row, for text from outside.
///
/// Swift sorts the marks of a string or a character to compare or hash it. That takes quadratic time: seconds for
/// 100 kB. Text beyond the limit must therefore be refused, or be handled only as bytes or scalars.
package enum CombiningMarks {
    /// A mark has at least two bytes, so no valid name can exceed this.
    package static let runMax = 128
    /// What a text has if it exceeds the limit, for error messages.
    package static let excess: String = "more than \(runMax) combining marks in a row"

    /// A run that exceeds the limit covers at least one of these offsets.
    fileprivate static func probes(inBytes count: Int) -> StrideTo<Int> {
        stride(from: 2 * runMax, to: count, by: 2 * runMax)
    }
}

extension String {
    /// Reads the whole text, so it must be short.
    package func hasMarksInARow(beyond limit: Int) -> Bool {
        utf8.count > 2 * limit && unicodeScalars.split { !$0.isMark }.contains { $0.count > limit }
    }

    package var hasTooManyMarks: Bool {
        CombiningMarks.probes(inBytes: utf8.count).contains { offset in
            let probe = utf8.index(startIndex, offsetBy: offset)
            guard utf8[probe] >= 0x80 else { return false }
            // The view rounds the index down to the start of its scalar.
            let before = unicodeScalars[..<probe].reversed().leadingMarks
            return before + unicodeScalars[probe...].leadingMarks > CombiningMarks.runMax
        }
    }
}

extension ArraySlice<UInt8> {
    /// The bytes need not be valid UTF-8.
    package var hasTooManyMarks: Bool {
        CombiningMarks.probes(inBytes: count).contains { self[startIndex + $0] >= 0x80 }
            && String(decoding: self, as: UTF8.self).hasTooManyMarks
    }
}

extension Sequence<Unicode.Scalar> {
    /// Counts at most one mark beyond the limit.
    fileprivate var leadingMarks: Int {
        var count = 0
        for scalar in self {
            guard count <= CombiningMarks.runMax, scalar.isMark else { break }
            count += 1
        }
        return count
    }
}

extension Unicode.Scalar {
    fileprivate var isMark: Bool {
        switch properties.generalCategory {
        case .nonspacingMark, .spacingMark, .enclosingMark: true
        default: false
        }
    }
}
