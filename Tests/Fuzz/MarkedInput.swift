import Glibc

/// Adds a long run of combining marks to some inputs, and reports a parser that takes quadratic time for it.
///
/// libFuzzer's own inputs are too short to show that.
enum MarkedInput {
    /// Comparing this once as a string takes several seconds.
    private static let run = Array(String(repeating: "\u{301}\u{323}", count: 100_000).utf8)
    private static let processorSecondsMax = 2
    /// One in this many inputs gets a run, because even a linear pass over it is slow.
    private static let period: UInt64 = 256

    /// The input alone decides whether and where the run is added, so that a saved input reproduces a failure.
    static func check(_ input: [UInt8], with target: any FuzzTarget) {
        guard let text = target.text(in: input), !text.isEmpty else { return }
        let hash = input.reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 } >> 16
        guard hash.isMultiple(of: period) else { return }
        let offset = text.startIndex + Int(hash / period % UInt64(text.count))
        var marked = input
        marked.insert(contentsOf: run, at: offset)
        let start = clock()
        try? target.parse(marked)
        let seconds = (clock() - start) / 1_000_000
        precondition(seconds < processorSecondsMax, "a run of combining marks at offset \(offset) took \(seconds) s")
    }
}
