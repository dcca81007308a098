import TandemBroker
import XCTest

@testable import TandemConsumers

final class SettingsTableTests: XCTestCase {
    func testSettingsTableListsEveryConsumerSetting() {
        let labels: [String] = [ConsumerSettings() as Any, ConsumerSettings().filter].flatMap {
            Mirror(reflecting: $0).children.compactMap(\.label)
        }
        let others = ["filter", "since", "participants", "periods", "exceptions"]
        let properties: [String] = labels.filter { !others.contains($0) }
        XCTAssertEqual(ConsumerSettings.table.map(\.name).sorted(), properties.sorted())
    }

    func testTagsAreUniqueAndNotReserved() {
        let tags: [UInt8] = ConsumerSettings.table.map(\.tag) + [0, 1]
        XCTAssertEqual(Set(tags).count, tags.count)
    }
}
