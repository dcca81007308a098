import Foundation
import XCTest

@testable import TandemStorage

/// Tests atomic file replacement.
final class ReplaceTests: XCTestCase {
    /// B9: after a crash during a rename, the temporary name may still refer to the live file.
    func testB9ReplaceDoesNotOverwriteLiveFileLinkedToTemporaryName() throws {
        let path = NSTemporaryDirectory() + "tandem-replace-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let disk = try RealDisk(path: path)
        try disk.replace("vote", with: [1, 2, 3])
        try FileManager.default.linkItem(atPath: "\(path)/vote", toPath: "\(path)/vote.new")
        try disk.writeTemporary(for: "vote", [4, 5, 6])
        XCTAssertEqual(try disk.contents(of: "vote"), [1, 2, 3])
        try disk.replace("vote", with: [4, 5, 6])
        XCTAssertEqual(try disk.contents(of: "vote"), [4, 5, 6])
    }
}
