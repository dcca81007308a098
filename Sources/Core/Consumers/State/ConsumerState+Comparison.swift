package import TandemBroker
import TandemCollections

// A request handler judges a seek or a new filter on an earlier state, because only it can read messages. These
// comparisons tell whether that judgement still holds. Sends, leases and acks don't affect them.
extension ConsumerState {
    /// Whether the consumer exists in both states, and gets the same messages.
    func hasSameFilter(_ name: ExactText, as earlier: ConsumerState) -> Bool {
        guard let current = table[name], let old = earlier.table[name] else { return false }
        return current.created == old.created && current.settings.filter == old.settings.filter
            && current.periods == old.periods
    }

    /// Whether the consumer may have unread jobs that were open or handled in an earlier state.
    package func hasReplayed(_ name: ExactText, since earlier: ConsumerState) -> Bool {
        guard let current = table[name], let old = earlier.table[name] else { return false }
        if lastPassed(by: current) < earlier.lastPassed(by: old) { return true }
        guard let cursors = lanes[name]?.byLane else { return false }
        let (watermark, oldWatermark) = (unreadAfter(current), earlier.unreadAfter(old))
        let oldLanes = earlier.lanes[name] ?? LaneCursors()
        // Walk both maps in their order, because a lookup for each of 200,000 lanes could cause an election.
        var oldCursors = oldLanes.byLane.makeIterator()
        var oldCursor = oldCursors.next()
        for (lane, after) in cursors {
            while let passed = oldCursor, passed.key < lane { oldCursor = oldCursors.next() }
            let oldAfter = oldCursor.flatMap { $0.key == lane ? $0.value : nil } ?? oldLanes.frontier
            if max(watermark, after) < max(oldWatermark, oldAfter) { return true }
        }
        return false
    }
}
