import Dispatch
import Foundation
import Synchronization
import TandemRaft
import TandemSimulatedDisk
import TandemStorage
import TestSelection
import XCTest

/// Tests storage on the real file system.
final class RealDiskTests: StorageTestCase {
    private var path = ""

    override func setUpWithError() throws {
        path = NSTemporaryDirectory() + "tandem-storage-\(UUID().uuidString)"
    }

    override func tearDownWithError() throws {
        if FileManager.default.fileExists(atPath: path) { try FileManager.default.removeItem(atPath: path) }
    }

    /// Close the directory if it prepares segments in the background, or one can appear while `tearDown` removes it.
    private func open(incarnation: Incarnation = 1, preparesInBackground: Bool = true) throws -> DataDirectory {
        var settings = settings(segmentBytes: 64 << 10, firstSegmentBytes: 8 << 10)
        settings.preparesInBackground = preparesInBackground
        settings.now = StorageSettings.monotonicNow
        return try DataDirectory.open(
            on: RealDisk(path: path + "/deeper/data"),
            node: "a",
            incarnation: incarnation,
            settings: settings
        )
    }

    func testWorkloadSurvivesReopen() throws {
        try skipUnlessExhaustive()
        let directory = try open()
        try directory.adopt(cluster: cluster, bootstrap: [1])
        var model = LogModel()
        for call in Workload(seed: 9, calls: 300, payloadBytesMax: 1000).calls {
            try directory.persist(call)
            for part in call { model.apply(part) }
        }
        XCTAssertGreaterThan(directory.syncLatencies.quantile(0.99) ?? .zero, .zero)
        XCTAssertGreaterThan(directory.diskSpace.freeBytes ?? 0, 0)
        try directory.close()
        let again = try open(incarnation: 2)
        XCTAssertEqual(try contents(of: again), model)
        XCTAssertEqual(again.identity.incarnation, 1)
        try again.close()
    }

    /// A long write is split at multiples of 64 KiB in the file.
    func testLongWritesAtAnyOffsetKeepTheirBytes() throws {
        let disk = try RealDisk(path: path)
        let bytes = (0..<200_000).map { UInt8($0 % 251) }
        for offset in [0, 1, 65_535, 65_536] {
            let file = try disk.open("segment", creating: true)
            defer { file.close() }
            try file.write(bytes, at: offset)
            XCTAssertTrue(try file.read(at: offset, count: bytes.count + 1) == bytes, "offset \(offset)")
        }
    }

    func testDeallocationFreesBlocksAndKeepsTheContents() throws {
        let disk = try RealDisk(path: path)
        let file = try disk.open("segment", creating: true)
        defer { file.close() }
        let contents = [UInt8](repeating: 7, count: 5000) + [UInt8](repeating: 0, count: 1 << 20)
        try file.write(contents, at: 0)
        try file.sync()
        file.deallocate(zeros: 5000..<contents.count)
        XCTAssertTrue(try file.read(at: 0, count: file.size()) == contents)
        var status = stat()
        XCTAssertEqual(stat(path + "/segment", &status), 0)
        XCTAssertLessThan(Int(status.st_blocks) * 512, contents.count / 2)
    }

    /// Like a killed process, this leaves no seal and releases the lock implicitly.
    func testWritesSurviveIfTheDirectoryIsReopenedWithoutBeingClosed() throws {
        var model = LogModel()
        do {
            let directory = try open(preparesInBackground: false)
            try directory.adopt(cluster: cluster, bootstrap: [1])
            for call in Workload(seed: 10, calls: 50).calls {
                try directory.persist(call)
                for part in call { model.apply(part) }
            }
        }
        XCTAssertEqual(try contents(of: open(preparesInBackground: false)), model)
    }

    /// Both the writer and readers of `diskSpace` trigger preallocation on the background thread.
    func testPreallocationIsSafeWithConcurrentDiskSpaceQueries() throws {
        try skipUnlessExhaustive()
        var settings = settings(segmentBytes: 4096, firstSegmentBytes: 1024)
        settings.preparesInBackground = true
        let disk = try RealDisk(path: path)
        let directory = try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: settings)
        try directory.adopt(cluster: cluster, bootstrap: nil)
        let done = Atomic(false)
        let askers = DispatchGroup()
        for _ in 0..<3 {
            DispatchQueue.global().async(group: askers) {
                while !done.load(ordering: .acquiring) { XCTAssertTrue(directory.diskSpace.acceptsProposals) }
            }
        }
        var model = LogModel()
        for call in Workload(seed: 12, calls: 400, payloadBytesMax: 600).calls {
            try directory.persist(call)
            for part in call { model.apply(part) }
        }
        done.store(true, ordering: .releasing)
        XCTAssertEqual(askers.wait(timeout: .now() + 30), .success)
        try directory.close()
        let again = try DataDirectory.open(on: disk, node: "a", incarnation: 1, settings: settings)
        XCTAssertEqual(try contents(of: again), model)
        XCTAssertGreaterThan(try disk.list("log").count, 50)
        try again.close()
    }

    func testLockErrorNamesDirectory() throws {
        let directory = try open()
        XCTAssertThrowsError(try open()) { error in
            XCTAssertEqual((error as? StorageError)?.code, .locked)
            XCTAssertTrue("\(error)".contains(path + "/deeper/data"), "\(error)")
        }
        try directory.close()
        try open().close()
    }

    /// A child process holds the lock.
    func testOpenFailsWhileAnotherProcessHoldsLock() throws {
        try open().close()
        let holder = Process()
        holder.executableURL = URL(fileURLWithPath: "/usr/bin/flock")
        holder.arguments = [path + "/deeper/data/lock", "cat"]
        let input = Pipe()
        let output = Pipe()
        holder.standardInput = input
        holder.standardOutput = output
        try holder.run()
        input.fileHandleForWriting.write(Data([65]))
        // The echo proves that the child holds the lock.
        XCTAssertEqual(output.fileHandleForReading.readData(ofLength: 1), Data([65]))
        assertThrows("locked", try open())
        try input.fileHandleForWriting.close()
        holder.waitUntilExit()
        try open().close()
    }

    /// A system call may transfer fewer bytes than requested.
    func testShortReadsAndWritesAreResumed() throws {
        let disk = try RealDisk(path: path, bytesPerCallMax: 7)
        let file = try disk.open("x", creating: true)
        let bytes = (0..<1000).map { UInt8(truncatingIfNeeded: $0 &* 7) }
        try file.write(bytes, at: 3)
        try file.sync()
        XCTAssertEqual(try file.read(at: 0, count: 2000), [0, 0, 0] + bytes)
        XCTAssertEqual(try file.read(at: 503, count: 10), Array(bytes[500..<510]))
        XCTAssertEqual(try file.read(at: 5000, count: 10), [])
    }

    func testFilesCanBeCreatedRenamedListedAndRemoved() throws {
        let disk = try RealDisk(path: path)
        XCTAssertNil(try disk.size("x"))
        assertThrows("notFound", try disk.open("x", creating: false))
        assertThrows("notFound", try disk.list("d"))
        try disk.createDirectory("d")
        try disk.createDirectory("d")
        let file = try disk.open("d/x", creating: true)
        try file.write([1], at: 99)
        XCTAssertEqual(try file.size(), 100)
        XCTAssertEqual(try disk.size("d/x"), 100)
        try disk.rename("d/x", to: "d/y")
        try disk.syncDirectory("d")
        try disk.syncDirectory("")
        XCTAssertEqual(try disk.list("d"), ["y"])
        XCTAssertEqual(try disk.list(""), ["d"])
        try disk.remove("d/y")
        try disk.remove("d/y")
        XCTAssertEqual(try disk.list("d"), [])
        XCTAssertGreaterThan(try disk.freeBytes(), 0)
    }

    func testErrorsNameCauseAndRemedy() throws {
        try Data([1]).write(to: URL(fileURLWithPath: path))
        XCTAssertThrowsError(try RealDisk(path: path + "/data")) { error in
            guard let error = error as? StorageError else { return XCTFail("\(error)") }
            XCTAssertEqual(error.code, .ioError)
            XCTAssertEqual(error.cause, ENOTDIR)
            XCTAssertTrue(error.description.hasPrefix("\(path) is a file, not a directory."), error.description)
        }
        // Not even root can create directories in /sys.
        XCTAssertThrowsError(try RealDisk(path: "/sys/tandem/data")) { error in
            let text = (error as? StorageError)?.description ?? "\(error)"
            XCTAssertTrue(text.hasPrefix("Can't create directory /sys/tandem: "), text)
            XCTAssertTrue(text.contains("or use a different --data directory."), text)
        }
    }

    /// Like some shared folders, procfs does not support directory syncs.
    func testUnsupportedDirectorySyncIsNotAnError() throws {
        let disk = try RealDisk(path: "/proc/self")
        XCTAssertTrue(disk.keepsNames)
        try disk.syncDirectory("")
        XCTAssertFalse(disk.keepsNames)
    }

    func testRenamedFileIsWritableUnderNewName() throws {
        let disk = try RealDisk(path: path)
        var file = try disk.open("old", creating: true)
        try disk.rename("old", to: "new")
        file = file.renamed(to: "new")
        XCTAssertEqual(file.path, "new")
        try file.write([1, 2], at: 0)
        XCTAssertEqual(try disk.open("new", creating: false).read(at: 0, count: 9), [1, 2])
    }

    /// Every write to `/dev/full` fails with ENOSPC.
    func testENOSPCIsReportedAsDiskFull() throws {
        let disk = try RealDisk(path: "/dev")
        let file = try disk.open("full", creating: false)
        assertThrows("diskFull", try file.write([1], at: 0))
    }
}
