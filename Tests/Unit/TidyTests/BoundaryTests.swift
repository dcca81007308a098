import XCTest

/// Restrictions on the imports and APIs that each target may use.
final class BoundaryTests: XCTestCase {
    private func code(in file: SourceTree.File, matches pattern: some RegexComponent) -> [Int] {
        file.code.lines.enumerated().filter { $0.element.contains(pattern) }.map { $0.offset + 1 }
    }

    func testPureCoreImportsNoIOModules() throws {
        let allowed: [String: Set<String>] = [
            "TandemRaft": ["CTandemChecksum", "TandemCoding", "DequeModule", "HeapModule", "TandemFormat"],
            "Messaging": ["TandemCoding"],
            "TandemBroker": ["Messaging", "TandemCoding"],
            "TandemCoding": [],
            "TandemFormat": [],
            "TandemCollections": ["TandemCoding"],
            "TandemCron": ["TandemCoding"],
            "TandemConsumers": [
                "TandemCoding", "TandemCollections", "TandemCron", "DequeModule", "TandemFormat", "TandemBroker",
            ],
            "TandemStateMachine": [
                "TandemCoding", "TandemConsumers", "TandemFormat", "TandemBroker", "TandemRaft", "TandemStorage",
            ],
            "TandemRetention": [
                "TandemCoding", "TandemConsumers", "DequeModule", "TandemBroker", "TandemRaft", "TandemStateMachine",
                "TandemStorage", "TandemCollections", "TandemFormat",
            ],
            "TandemReplica": [
                "TandemCoding", "TandemConsumers", "DequeModule", "HeapModule", "TandemBroker", "TandemRaft",
                "TandemRetention", "TandemStateMachine", "TandemStorage", "TandemCron", "TandemFormat",
            ],
            "TandemSimulation": [
                "TandemConsumers", "DequeModule", "HeapModule", "TandemBroker", "TandemRaft", "TandemReplica",
                "TandemRetention", "TandemSimulatedDisk", "TandemStateMachine", "TandemStorage",
                "Synchronization", "TandemCron", "TandemFormat",
            ],
        ]
        for file in try SourceTree.swiftSources() {
            guard let allowed = allowed[file.target] else { continue }
            for line in file.code.lines {
                guard let match = line.firstMatch(of: /^\s*(?:\w+\s+)?import\s+(?:\w+\s+)?(\w+)/) else { continue }
                XCTAssertTrue(allowed.contains(String(match.1)), "\(file.path) imports \(match.1)")
            }
        }
    }

    /// The target and all the modules that it imports, directly or indirectly.
    private func modules(reachedFrom target: String) throws -> Set<String> {
        let files = try SourceTree.swiftSources()
        var modules: Set<String> = [target]
        var pending = Array(modules)
        while let module = pending.popLast() {
            let imported = files.filter { $0.target == module }.flatMap { imports(of: $0, onLinux: true) }
            pending += imported.filter { modules.insert($0).inserted }
        }
        return modules
    }

    func testTheClientCommandsDoNotImportTheNodeEvenIndirectly() throws {
        let modules = try modules(reachedFrom: "TandemClientCommands")
        XCTAssertTrue(modules.contains("TandemClient"))
        XCTAssertFalse(modules.contains("TandemNodeRuntime"))
    }

    func testTheClientLibrariesDoNotImportTheBrokerEvenIndirectly() throws {
        for library in ["TandemClient", "TandemTesting", "TandemURLSession"] {
            let modules = try modules(reachedFrom: library)
            XCTAssertTrue(modules.contains("Messaging"), library)
            XCTAssertFalse(modules.contains("TandemBroker"), library)
        }
    }

    func testTheGatewayImportsNoClusterModuleEvenIndirectly() throws {
        let modules = try modules(reachedFrom: "tandem-gateway")
        XCTAssertTrue(modules.contains("TandemSharedAPI"))
        let cluster: Set = [
            "CTandemConsole", "TandemMessageIndex", "TandemNodeRuntime", "TandemNodeAPI", "TandemRaft", "TandemReplica",
            "TandemRetention", "TandemStateMachine", "TandemStorage",
        ]
        XCTAssertEqual(modules.intersection(cluster), [])
    }

    func testTheNodeAPIDoesNotImportTheQueues() throws {
        let files = try SourceTree.swiftSources().filter { $0.target == "TandemNodeAPI" }
        XCTAssertFalse(files.isEmpty)
        for file in files {
            let modules = imports(of: file, onLinux: true)
            XCTAssertEqual(modules.intersection(["TandemConsumers", "TandemCron", "TandemQueueAPI"]), [], file.path)
        }
    }

    /// Every node applies the state and judges retention, but only the primary has a dispatcher.
    func testTheStateAndRetentionDoNotNameTheDispatcherOrItsParts() throws {
        let consumers = "Sources/Core/Consumers"
        // Not all parts inherit from `DispatcherPart`, but the dispatcher stores each one.
        let dispatcher = try SourceTree.file("\(consumers)/Decisions/ConsumerDispatcher.swift")
        let stored = dispatcher.code.lines.compactMap { $0.wholeMatch(of: /\s{4}(?:private )?\w+ \w+: (\w+)/)?.1 }
        let forbidden = Set(stored).union(["ConsumerDispatcher", "DispatcherPart"])
        XCTAssertTrue(forbidden.isSuperset(of: ["DispatchContext", "GroupLimits", "QueueServer"]))
        let folders = [
            "\(consumers)/Model", "\(consumers)/State", "\(consumers)/History", "Sources/Core/StateMachine",
            "Sources/Core/Retention",
        ]
        for folder in folders {
            let files = try SourceTree.files(in: folder, "swift")
            XCTAssertFalse(files.isEmpty, folder)
            for file in files {
                let words = file.code.lines.flatMap { $0.split { !$0.isLetter && !$0.isNumber } }
                XCTAssertEqual(forbidden.intersection(words), [], file.path)
            }
        }
    }

    private static let pure = [
        "TandemCoding", "TandemConsumers", "TandemRaft", "Messaging", "TandemReplica", "TandemRetention",
        "TandemSimulation", "TandemStateMachine", "TandemCollections", "TandemCron", "TandemFormat", "TandemBroker",
    ]

    func testPureCoreUsesNoSystemClockOrRandomness() throws {
        for file in try SourceTree.swiftSources() where Self.pure.contains(file.target) {
            for line in code(
                in: file,
                matches: /ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|\.random\(in:[^,]*\)/
            ) {
                XCTFail("\(file.path):\(line) reads a clock or draws a random number of its own")
            }
        }
    }

    func testTheServerDoesNotImportAllOfFoundation() throws {
        let exempt = ["TandemTesting", "TandemURLSession", "TandemURLSessionTransport"]
        for file in try SourceTree.swiftSources() where !exempt.contains(file.target) {
            let modules = imports(of: file, onLinux: true)
            XCTAssertEqual(modules.intersection(exempt + ["Foundation", "FoundationNetworking"]), [], file.path)
        }
    }

    func testTheClientImportsOnlyPortableModulesOnApplePlatforms() throws {
        let targets = [
            "TandemCoding", "TandemHTTPTransport", "Messaging", "TandemAPI", "TandemClient", "TandemURLSession",
            "TandemURLSessionTransport", "TandemLibC", "TandemTesting",
        ]
        let system = ["Darwin", "Dispatch", "Foundation", "Synchronization", "Testing", "XCTest"]
        let allowed = targets + system + ["HTTPTypes", "Logging"]
        for file in try SourceTree.swiftSources() where targets.contains(file.target) {
            XCTAssertEqual(imports(of: file, onLinux: false).subtracting(allowed), [], file.path)
        }
    }

    func testTheClientLibrariesImportTheirCLibraryInOnePlace() throws {
        let targets = [
            "TandemAPI", "TandemClient", "TandemHTTPClient", "TandemHTTPTransport", "TandemTesting", "TandemThreads",
            "TandemURLSession", "TandemURLSessionTransport",
        ]
        for file in try SourceTree.swiftSources() where targets.contains(file.target) {
            XCTAssertEqual(code(in: file, matches: /\bimport (Darwin|Glibc|Musl)\b/), [], file.path)
        }
    }

    /// By convention, conditional imports have Linux in the first branches and Apple platforms in the `#else` branch.
    private func imports(of file: SourceTree.File, onLinux: Bool) -> Set<String> {
        var modules: Set<String> = []
        var isActive = true
        for line in file.code.lines where line.hasPrefix("#") || line.contains("import ") {
            let isOfLinux = line.hasPrefix("#if") || line.hasPrefix("#elseif")
            if line.hasPrefix("#") { isActive = line.hasPrefix("#endif") || isOfLinux == onLinux }
            if isActive, let match = line.firstMatch(of: /\bimport\s+(\w+)/) { modules.insert(String(match.1)) }
        }
        return modules
    }

    func testUnmanagedIsUsedOnlyInCWrappers() throws {
        for file in try SourceTree.swiftSources() where !Self.isWall(file) {
            XCTAssertEqual(code(in: file, matches: /\bUnmanaged\b/), [], "\(file.path) uses Unmanaged")
        }
    }

    func testUncheckedSendableIsOnlyInCWrappersAndHasAComment() throws {
        for file in try SourceTree.swiftSources() {
            for line in code(in: file, matches: /@unchecked\s+Sendable/) {
                XCTAssertTrue(Self.isWall(file), "\(file.path):\(line) is @unchecked Sendable outside of a wall")
                let before = file.lines[..<(line - 1)].suffix(2).joined()
                XCTAssertTrue(before.contains("//"), "\(file.path):\(line) does not say why it is @unchecked Sendable")
            }
        }
    }

    func testLibrariesDoNotPrint() throws {
        let commands = ["TandemClientCommands", "TandemCommandSupport", "simulate", "tandem", "TandemTesting"]
        for file in try SourceTree.swiftSources() where !commands.contains(file.target) {
            XCTAssertEqual(code(in: file, matches: /\b(print|debugPrint|dump)\(/), [], "\(file.path) prints")
        }
    }

    func testSourcesHaveNoForcedTryCastOrFatalError() throws {
        for file in try SourceTree.swiftSources() {
            XCTAssertEqual(code(in: file, matches: /\btry!|\bas!|\bfatalError\(/), [], "\(file.path) forces")
        }
    }

    func testSourcesHaveNoUnfinishedWorkMarkers() throws {
        let files = try SourceTree.allSwift() + SourceTree.files(in: "Sources", "c", "h", "md") + SourceTree.scripts()
        // Concatenated, so that this file does not match them.
        let marks = ["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"]
        for file in files {
            for (number, line) in file.lines.enumerated() where marks.contains(where: line.contains) {
                XCTFail("\(file.path):\(number + 1) leaves work for later")
            }
        }
    }

    /// Whether a file wraps a C library, and may therefore use unsafe constructs.
    private static func isWall(_ file: SourceTree.File) -> Bool {
        switch file.target {
        case "TandemHTTPServer": file.name.hasPrefix("MHD")
        case "TandemYAML": file.name == "YAMLWriter.swift"
        case "TandemHTTPClient": file.name.hasPrefix("Curl")
        case "TandemJetStream": file.name == "NATSConnection.swift"
        case "TandemSecurity": file.name.hasPrefix("TLS")
        case "TandemThreads": ["Semaphore.swift", "ThreadStart.swift", "WakeBatch.swift"].contains(file.name)
        default: false
        }
    }
}
