import Foundation
import TandemConsumers
import TandemCron
import TandemNodeRuntime
import XCTest

final class TimeZoneDatabaseTests: XCTestCase {
    private func rule(rejecting name: String, in zones: TimeZoneDatabase) -> String {
        do throws(ConsumerError) {
            _ = try zones.load(name)
            return "accepted"
        } catch {
            return "\(error)"
        }
    }

    private func wait(until zones: TimeZoneDatabase, _ isExpected: (ZoneRules.Lookup) -> Bool) {
        let deadline: ContinuousClock.Instant = .now + .seconds(30)
        while !isExpected(zones.lookUp("Berlin")) {
            guard .now < deadline else { return XCTFail("the lookup stays \(zones.lookUp("Berlin"))") }
            Thread.sleep(forTimeInterval: 0.002)
        }
    }

    func testOnlyZoneNamesAreLoaded() {
        let zones = TimeZoneDatabase(directory: "/usr/share/zoneinfo")
        for name in ["Europe/Berlin", "America/Port-au-Prince", "Etc/GMT+5"] {
            XCTAssertEqual(rule(rejecting: name, in: zones), "accepted")
        }
        for name in ["", "Europe", "Europe/Atlantis", "Europe//Berlin", "Europe/../UTC", "localtime", "right/UTC"] {
            XCTAssertTrue(rule(rejecting: name, in: zones).contains("unknown"), name)
        }
    }

    func testCaseOfAKnownNameIsCorrected() {
        let zones = TimeZoneDatabase(directory: "/usr/share/zoneinfo")
        for name in ["Europe/Berlin", "America/Port-au-Prince", "America/Argentina/Buenos_Aires", "Etc/GMT+5"] {
            XCTAssertEqual([name.lowercased(), name.uppercased()].map(zones.spelling), [name, name])
        }
        for name in ["", "europe/atlantis", "europe/../utc", "/etc"] { XCTAssertEqual(zones.spelling(of: name), name) }
    }

    func testZoneDataThatIsInstalledLaterIsPickedUp() throws {
        let directory: URL = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        addTeardownBlock { try FileManager.default.removeItem(at: directory) }
        let zones = TimeZoneDatabase(directory: directory.path, lifetime: .zero)
        XCTAssertTrue(rule(rejecting: "Berlin", in: zones).contains("install the package tzdata"))
        wait(until: zones) { if case .missing = $0 { true } else { false } }
        try Data(contentsOf: URL(fileURLWithPath: "/usr/share/zoneinfo/Europe/Berlin"))
            .write(to: directory.appendingPathComponent("Berlin"))
        wait(until: zones) { if case .found = $0 { true } else { false } }
    }
}
