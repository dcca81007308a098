package import TandemRaft

/// Everything that determines a run: equal scenarios produce identical runs.
package struct Scenario: Hashable, Sendable {
    /// Seeds the choices that the knobs and faults don't fix: each delay, each loss and the result of each torn write.
    package var seed: UInt64
    package var topology: Topology
    package var knobs = Knobs()
    /// The faults in chronological order.
    package var faults: [TimedFault] = []

    /// The names of all machines: the initial members, and spares that may join.
    package var machines: [NodeID] {
        topology.ids + Self.spares.prefix(knobs.spares) + (hasCopies ? [Self.copies] : [])
    }

    private var hasCopies: Bool { faults.contains { $0.fault.kind == .copy } }

    /// The machine that runs copies of other machines' directories.
    static let copies: NodeID = "z"

    package static let spares: [NodeID] = ["f", "g", "h", "i"]

    func has(_ kind: FaultKind) -> Bool { faults.contains { $0.fault.kind == kind } }
}
