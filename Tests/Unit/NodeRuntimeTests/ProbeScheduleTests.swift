import Synchronization
import XCTest

@testable import TandemNodeRuntime

final class ProbeScheduleTests: XCTestCase {
    /// Runs scheduled work on a simulated clock, and records when each probe was sent.
    private final class Timeline: Sendable {
        private let pending = Mutex<[(delay: Int, work: ProbeSchedule.Work)]>([])
        private let now = Mutex(0)
        private let probes = Mutex<[Int]>([])

        var probeTimes: [Int] { probes.withLock { $0 } }

        func add(after delay: Int, _ work: @escaping ProbeSchedule.Work) {
            pending.withLock { $0.append((delay, work)) }
        }

        func recordProbe() {
            let time = now.withLock { $0 }
            probes.withLock { $0.append(time) }
        }

        func run(steps: Int = 100) {
            for _ in 0..<steps {
                guard let next = pending.withLock({ $0.popLast() }) else { return }
                now.withLock { $0 += next.delay }
                next.work()
            }
        }
    }

    func testEachClosedConnectionIsFollowedByProbesFor100Milliseconds() {
        let timeline = Timeline()
        let schedule = ProbeSchedule(schedule: timeline.add)
        schedule.start(timeline.recordProbe)
        timeline.run()
        XCTAssertEqual(timeline.probeTimes, [0, 20, 40, 60, 80, 100])
        schedule.start(timeline.recordProbe)
        timeline.run()
        XCTAssertEqual(timeline.probeTimes.count, 2 * ProbeSchedule.probesPerSeries)
    }

    func testManyClosedConnectionsExtendOneSeries() {
        let timeline = Timeline()
        let schedule = ProbeSchedule(schedule: timeline.add)
        for _ in 1...3 {
            for _ in 1...1000 { schedule.start(timeline.recordProbe) }
            timeline.run(steps: 1)
        }
        timeline.run()
        XCTAssertEqual(timeline.probeTimes, [0, 20, 40, 60, 80, 100, 120, 140])
    }
}
