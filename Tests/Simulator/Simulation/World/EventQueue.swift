import HeapModule
import TandemRaft

/// Something that happens at one instant of simulated time.
enum SimulationEvent {
    /// It happens outside of all processes.
    case action(() -> Void)
    /// It needs the process on the machine with this number, and is deferred while that is paused.
    case step(machine: Int, () -> Void)
}

/// Future events, ordered by time and then by insertion.
struct EventQueue {
    private struct Item: Comparable {
        var time: UInt64
        var sequence: UInt64
        var event: SimulationEvent

        static func == (left: Item, right: Item) -> Bool { left.sequence == right.sequence }
        static func < (left: Item, right: Item) -> Bool { (left.time, left.sequence) < (right.time, right.sequence) }
    }

    private var heap = Heap<Item>()
    private var sequence: UInt64 = 0

    var isEmpty: Bool { heap.isEmpty }

    mutating func add(_ simulationEvent: SimulationEvent, at time: Instant) {
        sequence += 1
        heap.insert(Item(time: time.nanoseconds, sequence: sequence, event: simulationEvent))
    }

    mutating func next() -> (time: Instant, simulationEvent: SimulationEvent)? {
        heap.popMin().map { (Instant(nanoseconds: $0.time), $0.event) }
    }
}
