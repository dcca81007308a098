package import TandemRaft

/// Decides where a new segment must start, so that everything before that point can be erased.
package struct SegmentBreaks: Sendable {
    /// Whether a new segment must start before the directive with this payload.
    private let precedesDirective: @Sendable ([UInt8]) -> Bool
    /// Whether a new segment must start when this snapshot replaces the log.
    let precedesSnapshot: @Sendable (Snapshot) -> Bool

    package init(directives: @escaping @Sendable ([UInt8]) -> Bool, snapshots: @escaping @Sendable (Snapshot) -> Bool) {
        precedesDirective = directives
        precedesSnapshot = snapshots
    }

    func positions(in entries: [Entry]) -> [Int] {
        entries.indices.filter { entries[$0].kind == .directive && precedesDirective(entries[$0].payload) }
    }
}
