import ProcessTestSupport
import XCTest

/// Rolling upgrades and a rollback while clients send messages.
final class UpgradeTests: UpgradeTestCase {
    func testThreeNodesAreUpgradedUnderLoad() async throws { try await upgradeUnderLoad(Self.three) }

    func testAPairWithItsWitnessIsUpgradedUnderLoad() async throws { try await upgradeUnderLoad(Self.pairWithWitness) }

    private func upgradeUnderLoad(_ ids: [String]) async throws {
        let nodes = try await startReleased(ids)
        let urls = ids.indices.filter { ids[$0] != "w" }.map(nodes.url)
        let load = Load(on: urls)
        try await upgradeAndRollBack(nodes, progress: { try await load.waitForAcknowledgements() })
        try await upgrade(nodes, progress: { try await load.waitForAcknowledgements() })
        try await load.stop()
        print("\(ids.count) nodes upgraded under load: \(load.summary)")
        XCTAssertEqual(load.ledger.entries.refused, [], "failed after every retry; \(load.summary)")
        let histories = try await urls.asyncMap { try await History.read(from: $0) }
        for history in histories {
            history.assertKeeps(load.ledger)
            XCTAssertEqual(history.messages, histories[0].messages)
        }
        try await assertRollbackIsRefused(nodes)
    }
}
