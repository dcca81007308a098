import DequeModule
import Messaging

// An erasure removes users' text from the disks. A stored cursor has the name of its group, so an erasure can remove
// that name only once the cursor is gone. These methods find and remove the cursors of lanes that have no message left.
extension LanePositions {
    /// Makes the next `savePosition` remove the cursor of a lane that has ended without a lease.
    func retire(_ lane: Lane, of queue: DeliveryQueue) {
        // A removed lane may still be scheduled, and another one may have its key.
        if queue.lanes[lane.key] === lane { queue.lanes.markChanged(lane) }
        // An erasure that has already begun leaves this name on the disks, so another one must follow.
        let mayMissErasure = context.erasure.isRunning || hasWork || queue.cursorCheck != nil
        guard mayMissErasure, lane.hasGroup else { return }
        if context.state.lanes[queue.name]?.byLane[lane.key] != nil { context.requestErasure() }
    }

    /// Whether some consumers have yet to start the check of their cursors.
    var hasWork: Bool { context.erasure.cursorCheck.isRunning }

    /// Starts a check of all cursors when an erasure begins or ends, because no worker may come to remove them.
    func advance() {
        guard hasWork else { return }
        for (name, _) in context.erasure.cursorCheck.next(in: context.state.lanes) {
            // The check continues after this key. The plain lane has no name to erase.
            if let consumer = context.state[name] { context.activate(consumer).cursorCheck = .plain }
        }
    }

    /// Checks the next cursors, or starts the read that this requires.
    func checkCursors(of consumer: inout Consumer, _ queue: DeliveryQueue) {
        let cursors = context.state.lanes[consumer.name]?.byLane ?? SortedMap()
        let keys = cursors.elements(after: queue.cursorCheck).prefix(ReadAhead.lanesPerReadMax).map { $0.key }
        guard !keys.isEmpty else {
            queue.cursorCheck = nil
            return
        }
        let floor = unreadFloor(of: consumer)
        // Only a read can tell whether these lanes have a message left.
        var lanesToRead: [Lane] = []
        for key in keys {
            if let lane = queue.lanes[key], lane.hasGroup {
                prefetcher.refresh(lane, of: queue.lanes, floor: floor)
                if lane.isFinished {
                    retire(lane, of: queue)
                } else if lane.unread.isEmpty {
                    lanesToRead.append(lane)
                }
            }
            // The next check repeats everything from the first lane that must be read.
            if lanesToRead.isEmpty { queue.cursorCheck = key }
        }
        savePosition(of: &consumer, queue)
        if lanesToRead.isEmpty {
            context.queues.wake(queue)
        } else {
            prefetcher.read(ReadAhead(queue: queue, context: context).selection(of: lanesToRead), for: queue)
        }
    }
}
