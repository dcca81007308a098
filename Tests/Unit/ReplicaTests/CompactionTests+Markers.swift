import TandemBroker
import TandemConsumers
import TandemStorage
import XCTest

@testable import TandemReplica
@testable import TandemRetention

/// Under a rule with `maxMessages: 1`, a replaced message never comes back.
extension CompactionTests {
    private enum Ending: CaseIterable { case deletion, expiry }

    /// Stores a marker, and replaces it with one that ends after this many seconds.
    private func replaceMarker(endingBy ending: Ending, after seconds: Int) throws {
        try setRule("read") { $0.limits.maxMessages = 1 }
        try send(to: "read")
        try run(for: 4)
        var draft = Draft(sender: "alice", recipient: "read", content: "new")
        if ending == .expiry { draft.expires = .after(.milliseconds(seconds * 1000 + 1)) }
        propose([draft])
        try settle()
        let id = try XCTUnwrap(broker.lastID)
        try run(for: seconds)
        if ending == .deletion { try perform(.deleteMessage(id)) }
    }

    private func assertOldMarkerStaysHidden(_ label: String, while work: () throws -> Void = {}) throws {
        try run(for: 4, step: 1)
        for round in 0..<10 {
            let limits = try XCTUnwrap(replica.core.applier.limits)
            let old = try stored("read").filter { $0.content != "new" }
            let shown = old.filter { limits.visibility(of: $0, at: replica.core.clock.time).isVisible }
            XCTAssertEqual(shown, [], "\(label), round \(round)")
            XCTAssertNil(try ledger.differenceFromScan(of: replica.directory.log))
            try work()
            try run(for: 12, step: 4)
        }
    }

    func testReplacedMarkerStaysHiddenAfterItsSuccessorEnds() throws {
        for ending in Ending.allCases {
            for seconds in [0, 6] {
                try start()
                // So much live data that compaction does not pay.
                try send(150, to: "audit")
                try replaceMarker(endingBy: ending, after: seconds)
                try assertOldMarkerStaysHidden("\(ending) after \(seconds) s")
                XCTAssertEqual(try stored("read").count, 2)
                try send(to: "read")
                let latest = try XCTUnwrap(stored("read").last)
                try run(for: 6)
                XCTAssertEqual(replica.core.applier.limits?.visibility(of: latest, at: latest.timestamp), .visible)
            }
        }
    }

    func testCompactionAndErasureRemoveAReplacedMarkerNoLaterThanItsSuccessor() throws {
        for erases in [false, true] {
            for ending in Ending.allCases {
                try start()
                if erases { try change(.policy(RetentionPolicy(), RetentionOptions(eraseWithin: 60_000))) }
                try setRule("noise") { $0.limits.maxAge = 1000 }
                try replaceMarker(endingBy: ending, after: 0)
                try assertOldMarkerStaysHidden("\(ending), erasure: \(erases)") {
                    if !erases { try send(40, to: "noise") }
                }
                XCTAssertEqual(try stored("read"), [], "\(ending), erasure: \(erases)")
            }
        }
    }
}
