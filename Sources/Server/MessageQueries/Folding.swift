import CTandemUnistring

/// Unicode's rule for comparing texts: full case folding, and then NFKC. In addition, the Turkish İ and ı equal i, and
/// curly quotes equal straight ones.
///
/// A text is folded one *cluster* at a time: a scalar with those that may combine with it, such as accents. Most
/// clusters are a single scalar that folds to a single scalar, which takes one lookup in `table`.
final class Folding: Sendable {
    /// What a search compares.
    enum Form {
        case normalized
        /// Like `normalized`, but scalars that combine only after folding stay apart. NFKC joins the end of ㅋㅋ with a
        /// following ㅠ, for example, although the text visibly has ㅋㅋ.
        case separate
    }

    static let shared = Folding()

    /// A longer run of combining scalars is split, because the time to normalize one is not linear.
    static let combiningMax = 30
    /// Set in an entry of `table` if the scalar may combine with the previous one.
    static let combines: UInt32 = 1 << 31
    /// Set in an entry of `table` if the scalar folds to several. The other bits are then an index into `expansions`.
    static let expands: UInt32 = 1 << 30

    /// Later planes have no case, decomposition or combining class.
    private static let tableCount: UInt32 = 0x30000
    private static let smallI: UInt32 = 0x69
    /// It is ignored after i, because İ folds to both.
    private static let combiningDot: UInt32 = 0x307
    private static let additions: [UInt32: UInt32] = [
        0x131: smallI, 0x2018: 0x27, 0x2019: 0x27, 0x201A: 0x27, 0x201B: 0x27,
        0x201C: 0x22, 0x201D: 0x22, 0x201E: 0x22, 0x201F: 0x22,
    ]

    /// The folded form of each scalar, with the flags above.
    private let table: [UInt32]
    private let expansions: [[UInt32]]
    /// Whether a scalar can be the first or the second part of a composed one. A Korean vowel is a second part.
    private let isFirst: [Bool]
    private let isSecond: [Bool]

    private init() {
        let (isFirst, isSecond) = Self.partsOfCompositions()
        (self.isFirst, self.isSecond) = (isFirst, isSecond)
        func isCombining(_ scalar: UInt32) -> Bool { uc_combining_class(scalar) != 0 || isSecond[Int(scalar)] }
        var expansions: [[UInt32]] = []
        table = (0..<Self.tableCount).map { scalar in
            let folded = Self.fold(scalar)
            let flag = isCombining(scalar) || isCombining(folded[0]) ? Self.combines : 0
            guard folded.count > 1 else { return flag | folded[0] }
            expansions.append(folded)
            return flag | Self.expands | UInt32(expansions.count - 1)
        }
        self.expansions = expansions
    }

    /// The folded scalar, unless `combines` or `expands` is set.
    @inline(__always) func entry(of scalar: UInt32) -> UInt32 {
        scalar < table.count ? table[Int(scalar)] : min(scalar, Self.expands - 1)
    }

    /// Whether folding changes neither a combining scalar nor those that follow it, so that they need no cluster. That
    /// holds for most marks of Thai and the Indic scripts.
    func leaves(_ first: UInt32, after base: UInt32, before rest: ScalarReader) -> Bool {
        var (mark, rest, lastClass) = (first, rest, Int32(0))
        var mayCompose = base >= Self.tableCount || isFirst[Int(base)] || entry(of: base) & ~Self.combines != base
        for _ in 0..<Self.combiningMax {
            let markClass = uc_combining_class(mark)
            let isInOrder = markClass == 0 || markClass >= lastClass
            guard entry(of: mark) == mark | Self.combines, isInOrder, !(mayCompose && isSecond[Int(mark)]) else {
                break
            }
            guard let next = rest.next(), entry(of: next) & Self.combines != 0 else { return true }
            (mark, lastClass, mayCompose) = (next, markClass, mayCompose || isFirst[Int(mark)])
        }
        return false
    }

    /// Both forms of a cluster.
    func fold(cluster: [UInt32]) -> (normalized: [UInt32], separate: [UInt32]) {
        let composed = cluster.count > 1 ? Self.apply(tandem_compose, to: cluster) : cluster
        var separate: [UInt32] = []
        for scalar in composed {
            let entry = entry(of: scalar) & ~Self.combines
            if entry & Self.expands != 0 {
                separate += expansions[Int(entry & ~Self.expands)]
            } else if entry != Self.combiningDot || separate.last != Self.smallI {
                separate.append(entry)
            }
        }
        let isNormalized = cluster.count == 1 || separate.count == 1 || separate == composed
        return (isNormalized ? separate : Self.apply(tandem_compose, to: separate), separate)
    }

    /// The text of a search in one form.
    func fold(_ text: [Unicode.Scalar], to form: Form) -> [UInt32] {
        var result: [UInt32] = []
        // A dot at the start of the text may follow an i in the content.
        var rest = text.map(\.value).drop { $0 == Self.combiningDot }
        while let first = rest.first {
            let start = entry(of: first) & Self.combines == 0 ? 1 : 0
            let combining = rest.dropFirst(start).prefix(Self.combiningMax).prefix {
                entry(of: $0) & Self.combines != 0
            }
            let folded = fold(cluster: Array(rest[..<combining.endIndex]))
            result += form == .normalized ? folded.normalized : folded.separate
            rest = rest[combining.endIndex...]
        }
        return result
    }

    private static func fold(_ value: UInt32) -> [UInt32] {
        guard let scalar = Unicode.Scalar(value) else { return [value] }
        var text = [value]
        // Swift may know letters that are newer than the system's library.
        if scalar.properties.changesWhenLowercased {
            text = scalar.properties.lowercaseMapping.unicodeScalars.map(\.value)
        }
        let folded = apply(tandem_fold, to: text).map { additions[$0] ?? $0 }
        return folded == [smallI, combiningDot] ? [smallI] : folded
    }

    /// A composed scalar also counts as a first part, because a mark may join its own first part.
    private static func partsOfCompositions() -> (isFirst: [Bool], isSecond: [Bool]) {
        var isFirst = [Bool](repeating: false, count: Int(tableCount))
        var isSecond = isFirst
        var parts = [UInt32](repeating: 0, count: Int(UC_DECOMPOSITION_MAX_LENGTH))
        for scalar in 0..<tableCount where uc_canonical_decomposition(scalar, &parts) == 2 {
            (isFirst[Int(scalar)], isSecond[Int(parts[1])]) = (true, true)
            if uc_composition(parts[0], parts[1]) != 0 { isFirst[Int(parts[0])] = true }
        }
        return (isFirst, isSecond)
    }

    private typealias Conversion = (
        UnsafePointer<UInt32>?, Int, UnsafeMutablePointer<UInt32>?, UnsafeMutablePointer<Int>?
    ) -> UnsafeMutablePointer<UInt32>?

    /// The library can fail only if it has to allocate. One cluster needs no memory besides the buffer.
    private static func apply(_ convert: Conversion, to text: [UInt32]) -> [UInt32] {
        // NFC makes a text at most 3 times as long, and NFKC turns one scalar into at most 18.
        Array(unsafeUninitializedCapacity: 4 * text.count + 32) { buffer, count in
            var length = buffer.count
            let result = convert(text, text.count, buffer.baseAddress, &length)
            precondition(result == buffer.baseAddress, "the normalized text exceeds its buffer")
            count = length
        }
    }
}
