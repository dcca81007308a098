/// Finds a text in a message's content, by comparing folded Unicode scalars. See `Folding`.
///
/// It uses the Knuth-Morris-Pratt algorithm, which takes linear time. It allocates memory only for the scalars of a
/// content that combine or expand.
final class TextMatcher: Sendable {
    private let form: Folding.Form
    private let scalars: [UInt32]
    /// For each number of matched scalars, how many of them still match after a mismatch.
    private let fallbacks: [Int]
    /// The first scalar if it is ASCII, and otherwise a rare byte.
    private let firstByte: UInt8
    /// Searches a content again if its two forms differ.
    private let separate: TextMatcher?
    private let folding = Folding.shared

    init(_ text: [Unicode.Scalar], form: Folding.Form = .normalized) {
        let scalars = Folding.shared.fold(text, to: form)
        (self.form, self.scalars) = (form, scalars)
        separate = form == .normalized ? TextMatcher(text, form: .separate) : nil
        firstByte = UInt8(min(scalars.first ?? 0, 0x7F))
        var fallbacks = [0, 0]
        for scalar in scalars.dropFirst() {
            var matched = fallbacks[fallbacks.count - 1]
            while matched > 0, scalars[matched] != scalar { matched = fallbacks[matched] }
            fallbacks.append(scalars[matched] == scalar ? matched + 1 : 0)
        }
        self.fallbacks = fallbacks
    }

    /// Reads to the end of the content, unless it has a match.
    func occurs(in reader: inout ScalarReader) -> Bool {
        guard !scalars.isEmpty else { return true }
        var start = reader
        var formsDiffer = false
        var matched = 0
        // The last scalar and the state before it, because an accent may follow and change it.
        var last: (scalar: UInt32, matchedBefore: Int)?
        while true {
            if matched == 0, let skipped = reader.skipASCII(before: firstByte) { last = (UInt32(skipped), 0) }
            guard let scalar = reader.next() else { break }
            var entry = folding.entry(of: scalar)
            if entry & Folding.combines != 0, folding.leaves(scalar, after: last?.scalar ?? 0, before: reader) {
                entry = scalar
            }
            if matched == scalars.count, entry & Folding.combines == 0 { return true }
            if entry < Folding.expands {
                last = (scalar, matched)
                matched = advance(matched, by: entry)
                continue
            }
            var cluster = [scalar]
            if entry & Folding.combines != 0, let last {
                cluster = [last.scalar, scalar]
                matched = last.matchedBefore
            }
            last = nil
            extend(&cluster, from: &reader)
            let folded = folding.fold(cluster: cluster)
            if folded.normalized != folded.separate { formsDiffer = true }
            for part in form == .normalized ? folded.normalized : folded.separate {
                matched = advance(matched, by: part)
                if matched == scalars.count { return true }
            }
        }
        return matched == scalars.count || (formsDiffer && separate?.occurs(in: &start) == true)
    }

    /// Reads the further scalars that may combine with a cluster.
    private func extend(_ cluster: inout [UInt32], from reader: inout ScalarReader) {
        var count = cluster.count { folding.entry(of: $0) & Folding.combines != 0 }
        var ahead = reader
        while count < Folding.combiningMax, let next = ahead.next(), folding.entry(of: next) & Folding.combines != 0 {
            cluster.append(next)
            count += 1
            reader = ahead
        }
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
