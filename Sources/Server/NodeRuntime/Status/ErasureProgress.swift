/// Finds the last erasure that this node has finished. The replicated state knows only the one that began last.
struct ErasureProgress {
    /// The last entry that each recent erasure must delete, in ascending order.
    private var unfinished: [UInt64] = []
    private var erasedThrough: UInt64 = 0

    private static let unfinishedMax: Int = 16

    mutating func record(eraseThrough index: UInt64) {
        guard index > unfinished.last ?? erasedThrough else { return }
        unfinished = unfinished.suffix(Self.unfinishedMax - 1) + [index]
    }

    /// Returns the last entry of the last finished erasure, or 0.
    mutating func advance(hasErased: (_ through: UInt64) -> Bool) -> UInt64 {
        erasedThrough = unfinished.last(where: hasErased) ?? erasedThrough
        unfinished.removeAll { [erasedThrough] in $0 <= erasedThrough }
        return erasedThrough
    }
}
