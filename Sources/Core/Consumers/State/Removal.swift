import Coding
package import Messaging

/// The ids that a carry omits.
package struct Removal: Sendable {
    package let ids: ClosedRange<UInt64>
    private let survivors: [UInt64]
    /// The `keep` consumers that lose unhandled messages.
    let losers: [ExactText]

    package init(_ carry: Carry) {
        ids = carry.ids
        survivors = carry.items.map(\.id)
        losers = Array(carry.losses.keys)
    }

    package func contains(_ id: UInt64) -> Bool {
        guard ids.contains(id) else { return false }
        let position = partitionPoint(survivors.count) { survivors[$0] >= id }
        return survivors[position...].first != id
    }
}

extension ConsumerState {
    /// The open messages that a carry omits.
    func openIDs(in removal: Removal) -> [(name: ExactText, ids: [UInt64])] {
        locator.candidates(for: removal.ids).compactMap { name in
            let ids = open[name]?.ids(in: removal.ids).filter(removal.contains) ?? []
            return ids.isEmpty ? nil : (name, ids)
        }
    }
}
