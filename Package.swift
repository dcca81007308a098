// swift-tools-version: 6.2
import PackageDescription

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let httpTypes = Target.Dependency.product(name: "HTTPTypes", package: "swift-http-types")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let inMemoryLogging = Target.Dependency.product(name: "InMemoryLogging", package: "swift-log")

// Swift Build applies the condition of the first path to a target to all paths. On Linux, a condition for Apple
// platforms would therefore hide this transport from TandemURLSession too.
#if os(Linux)
    let appleTransport: [Target.Dependency] = []
#else
    let applePlatforms: [Platform] = [.macOS, .iOS, .macCatalyst, .tvOS, .watchOS, .visionOS]
    let appleTransport: [Target.Dependency] = [
        .target(name: "TandemURLSessionTransport", condition: .when(platforms: applePlatforms))
    ]
#endif

let package = Package(
    name: "tandem",
    // Only the client library supports Apple platforms.
    platforms: [.macOS(.v15), .iOS(.v18), .macCatalyst(.v18), .tvOS(.v18), .watchOS(.v11), .visionOS(.v2)],
    products: [
        .executable(name: "tandem", targets: ["tandem"]),
        .library(name: "TandemClient", targets: ["TandemClient"]),
        .library(name: "TandemURLSession", targets: ["TandemURLSession"]),
        .library(name: "TandemTesting", targets: ["TandemTesting"]),
    ],
    traits: [
        .trait(name: "ServiceLifecycle", description: "Workers are services of swift-service-lifecycle."),
        .trait(name: "Tracing", description: "Jobs continue their senders' traces with swift-distributed-tracing."),
        .default(enabledTraits: []),
    ],
    dependencies: [
        // CommandDescription uses `_dumpHelp()`, which may change in a minor release.
        .package(url: "https://github.com/apple/swift-argument-parser", .upToNextMinor(from: "1.8.2")),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    // Module names are global in an application, so each has a prefix. Only the public `Messaging` has none.
    targets: [
        library("Sources/Core/Raft", ["CTandemChecksum", "TandemCoding", "TandemFormat", deque]),
        library("Sources/Core/Messaging", name: "Messaging", ["TandemCoding"]),
        library("Sources/Core/Broker", ["Messaging", "TandemCoding"]),
        library(
            "Sources/Core/Consumers",
            ["TandemBroker", "TandemCoding", "TandemCollections", "TandemCron", deque]
        ),
        library("Sources/Core/Coding"),
        library("Sources/Core/Format"),
        library("Sources/Core/Collections", ["TandemCoding"]),
        library("Sources/Core/Cron", ["TandemCoding"]),
        library("Sources/Core/Storage", ["CTandemSystem", "TandemCoding", "TandemFormat", "TandemRaft"]),
        library(
            "Sources/Core/StateMachine",
            ["TandemBroker", "TandemCoding", "TandemConsumers", "TandemFormat", "TandemRaft", "TandemStorage"]
        ),
        library(
            "Sources/Core/Retention",
            [
                "TandemBroker", "TandemCoding", "TandemCollections", "TandemConsumers", "TandemFormat", "TandemRaft",
                "TandemStateMachine", "TandemStorage", deque,
            ]
        ),
        library(
            "Sources/Core/Replica",
            [
                "TandemBroker", "TandemCoding", "TandemConsumers", "TandemCron", "TandemFormat", "TandemRaft",
                "TandemRetention", "TandemStateMachine", "TandemStorage", deque, heap,
            ]
        ),

        library("Sources/Server/MessageQueries", ["CTandemUnistring", "TandemBroker"]),
        library(
            "Sources/Server/MessageIndex",
            [
                "CTandemIndexVFS", "TandemBroker", "TandemCoding", "TandemHTTPTransport", "TandemLibC", "TandemRaft",
                "TandemStorage", heap,
            ]
        ),
        library(
            "Sources/Server/Security",
            ["CTandemGnuTLS", "TandemAPI", "TandemBroker", "TandemCoding", "TandemLibC"]
        ),
        library(
            "Sources/Server/NodeRuntime",
            [
                "CTandemSystem", "TandemAPI", "TandemBroker", "TandemCoding", "TandemConsumers", "TandemCron",
                "TandemFormat", "TandemHTTPClient", "TandemHTTPTransport", "TandemMessageIndex", "TandemMessageQueries",
                "TandemRaft", "TandemReplica", "TandemRetention", "TandemSecurity", "TandemStateMachine",
                "TandemStorage", "TandemThreads", deque, httpTypes, logging,
            ]
        ),
        cTarget("Sources/Server/COpenAPI", name: "CTandemOpenAPI"),
        cTarget("Sources/Console", name: "CTandemConsole", exclude: ["Web"]),
        library(
            "Sources/Server/SharedAPI",
            [
                "CTandemOpenAPI", "CTandemZlib", "TandemAPI", "TandemBroker", "TandemCoding", "TandemConsumers",
                "TandemHTTPServer", "TandemHTTPTransport", "TandemMessageQueries", "TandemSecurity", "TandemThreads",
                httpTypes, logging,
            ]
        ),
        library(
            "Sources/Server/NodeAPI",
            [
                "CTandemConsole", "TandemAPI", "TandemBroker", "TandemCoding", "TandemFormat", "TandemHTTPClient",
                "TandemHTTPServer", "TandemHTTPTransport", "TandemMessageQueries", "TandemNodeRuntime", "TandemRaft",
                "TandemReplica", "TandemRetention", "TandemSecurity", "TandemSharedAPI", "TandemStateMachine",
                "TandemThreads", httpTypes, logging,
            ]
        ),
        library(
            "Sources/Queues/Push",
            [
                "TandemAPI", "TandemBroker", "TandemConsumers", "TandemHTTPClient", "TandemHTTPServer",
                "TandemHTTPTransport", "TandemNodeRuntime", "TandemQueueAPI", "TandemReplica", "TandemSecurity",
                "TandemSharedAPI", httpTypes, logging,
            ]
        ),
        library(
            "Sources/Queues/QueueAPI",
            [
                "TandemAPI", "TandemBroker", "TandemCoding", "TandemConsumers", "TandemCron",
                "TandemHTTPServer", "TandemHTTPTransport", "TandemMessageQueries", "TandemNodeAPI", "TandemNodeRuntime",
                "TandemRaft", "TandemReplica", "TandemRetention", "TandemSecurity", "TandemSharedAPI", "TandemThreads",
                httpTypes, logging,
            ]
        ),
        library(
            "Sources/Queues/SQS",
            [
                "TandemBroker", "TandemCoding", "TandemConsumers", "TandemHTTPServer", "TandemHTTPTransport",
                "TandemQueueAPI", "TandemSecurity", "TandemSharedAPI", httpTypes, logging,
            ]
        ),

        library(
            "Sources/Network/HTTPServer",
            ["CTandemMicroHTTPD", "TandemCoding", "TandemSecurity", "TandemThreads", deque, httpTypes, logging]
        ),
        library("Sources/Network/HTTPTransport", [httpTypes]),
        library(
            "Sources/Network/URLSessionTransport",
            ["TandemHTTPTransport", httpTypes]
        ),
        library(
            "Sources/Network/HTTPClient",
            [
                onLinux("CTandemCurl"), onLinux("TandemThreads"), "TandemCoding", "TandemHTTPTransport", "TandemLibC",
                deque, httpTypes,
            ]
        ),

        library("Sources/Client/TandemAPI", ["Messaging", "TandemLibC"]),
        library(
            "Sources/Client/TandemClient",
            [
                "Messaging", "TandemAPI", "TandemCoding", "TandemHTTPTransport", "TandemLibC", httpTypes, logging,
                optional("ServiceLifecycle", package: "swift-service-lifecycle"),
                optional("Tracing", package: "swift-distributed-tracing"),
                onLinux("TandemHTTPClient"),
            ] + appleTransport
        ),
        library(
            "Sources/Client/TandemURLSession",
            ["TandemClient", "TandemHTTPTransport", "TandemURLSessionTransport"]
        ),
        library(
            "Sources/Client/TandemTesting",
            ["TandemAPI", "TandemClient", "TandemHTTPTransport", "TandemLibC", httpTypes]
        ),

        library(
            "Sources/Command/CommandSupport",
            [
                "CTandemSystem", "TandemAPI", "TandemBroker", "TandemCoding", "TandemHTTPClient", "TandemHTTPServer",
                "TandemHTTPTransport", "TandemSecurity", "TandemSharedAPI", "TandemThreads", argumentParser, httpTypes,
                logging,
            ]
        ),
        // It must not depend on TandemNodeRuntime or the modules above it, so that it compiles in parallel with them.
        library(
            "Sources/Command/ClientCommands",
            [
                "CTandemSystem", "TandemAPI", "TandemBroker", "TandemClient", "TandemCoding", "TandemCommandSupport",
                "TandemHTTPClient", "TandemHTTPTransport", "TandemRaft", "TandemSecurity", "TandemSharedAPI",
                "TandemThreads", argumentParser, httpTypes,
            ]
        ),
        library("Sources/Command/YAML", ["CTandemYAML"]),
        program(
            "Sources/Command/tandem",
            [
                "TandemAPI", "TandemBroker", "TandemClient", "TandemClientCommands", "TandemCoding",
                "TandemCommandSupport", "TandemFormat", "TandemHTTPClient", "TandemHTTPServer", "TandemHTTPTransport",
                "TandemLibC", "TandemMessageIndex", "TandemNodeAPI", "TandemNodeRuntime", "TandemPush",
                "TandemQueueAPI", "TandemRaft", "TandemReplica", "TandemSQS", "TandemSecurity", "TandemSharedAPI",
                "TandemStorage", "TandemThreads", "TandemYAML", argumentParser, httpTypes, logging,
            ]
        ),

        library("Tests/Simulator/SimulatedDisk", ["TandemRaft", "TandemStorage"]),
        library(
            "Tests/Simulator/Simulation",
            [
                "TandemBroker", "TandemConsumers", "TandemCron", "TandemFormat", "TandemRaft", "TandemReplica",
                "TandemRetention", "TandemSimulatedDisk", "TandemStateMachine", "TandemStorage", deque, heap,
            ]
        ),
        program("Tests/Simulator/simulate", ["TandemRaft", "TandemSimulation", argumentParser]),

        cTarget("Sources/System/CChecksum", name: "CTandemChecksum"),
        cTarget("Sources/System/CSystem", name: "CTandemSystem"),
        library("Sources/System/LibC"),
        library("Sources/System/Threads", [onLinux("CTandemSystem"), "TandemLibC"]),
        cTarget("Sources/System/CIndexVFS", name: "CTandemIndexVFS", ["CTandemChecksum"], links: "sqlite3"),
        cTarget("Sources/System/CGnuTLS", name: "CTandemGnuTLS", links: "gnutls"),
        cTarget("Sources/System/CMicroHTTPD", name: "CTandemMicroHTTPD", links: "microhttpd"),
        cTarget("Sources/System/CCurl", name: "CTandemCurl", links: "curl"),
        .systemLibrary(
            name: "CTandemUnistring",
            path: "Sources/System/CUnistring",
            providers: [.apt(["libunistring-dev"])]
        ),
        .systemLibrary(name: "CTandemYAML", path: "Sources/System/CYAML", providers: [.apt(["libyaml-dev"])]),
        .systemLibrary(name: "CTandemZlib", path: "Sources/System/CZlib", providers: [.apt(["zlib1g-dev"])]),

        tests("Tests/Unit/RaftTests", ["TandemFormat", "TandemRaft"]),
        tests("Tests/Unit/MessagingTests", ["Messaging", "TandemCoding"]),
        tests("Tests/Unit/BrokerTests", ["Messaging", "TandemBroker", "TandemCoding"]),
        tests(
            "Tests/Unit/ConsumersTests",
            [
                "ConsumerTestSupport", "TandemBroker", "TandemCollections", "TandemConsumers", "TandemCron",
                "TandemRaft",
            ]
        ),
        tests("Tests/Unit/MessageQueriesTests", ["TandemBroker", "TandemMessageQueries"]),
        tests("Tests/Unit/SecurityTests", ["TandemBroker", "TandemSecurity"]),
        tests(
            "Tests/Unit/ReplicaTests",
            [
                "ConsumerTestSupport", "TandemAPI", "TandemBroker", "TandemCollections", "TandemConsumers",
                "TandemCron", "TandemFormat", "TandemNodeRuntime", "TandemRaft", "TandemReplica", "TandemRetention",
                "TandemSimulatedDisk", "TandemStateMachine", "TandemStorage",
            ]
        ),
        tests("Tests/Unit/StorageTests", ["TandemFormat", "TandemRaft", "TandemSimulatedDisk", "TandemStorage"]),
        tests(
            "Tests/Unit/MessageIndexTests",
            [
                "CTandemIndexVFS", "TandemBroker", "TandemMessageIndex", "TandemRaft", "TandemSimulatedDisk",
                "TandemStorage",
            ]
        ),
        tests(
            "Tests/Unit/HTTPServerTests",
            [
                "CTandemGnuTLSClient", "SocketTestSupport", "TandemHTTPClient", "TandemHTTPServer",
                "TandemHTTPTransport", "TandemSecurity", "TandemTesting", "TandemThreads", httpTypes, logging,
            ]
        ),
        tests(
            "Tests/Unit/HTTPClientTests",
            ["SocketTestSupport", "TandemHTTPClient", "TandemHTTPTransport", httpTypes]
        ),
        tests(
            "Tests/Unit/TandemClientTests",
            [
                "Messaging", "SocketTestSupport", "TandemClient", "TandemHTTPTransport", "TandemURLSession",
                "brief-client", httpTypes,
            ]
        ),
        tests(
            "Tests/Unit/NodeRuntimeTests",
            [
                "TandemAPI", "TandemBroker", "TandemCoding", "TandemConsumers", "TandemCron", "TandemFormat",
                "TandemHTTPClient", "TandemHTTPServer", "TandemHTTPTransport", "TandemMessageIndex",
                "TandemMessageQueries", "TandemNodeRuntime", "TandemRaft", "TandemReplica", "TandemRetention",
                "TandemSimulatedDisk", "TandemStateMachine", "TandemStorage", "TandemThreads", httpTypes, logging,
            ]
        ),
        tests(
            "Tests/Unit/APITests",
            [
                "APITestSupport", "OpenAPITestSupport", "SocketTestSupport", "TandemAPI", "TandemBroker",
                "TandemCoding", "TandemConsumers", "TandemFormat", "TandemHTTPClient", "TandemHTTPServer",
                "TandemHTTPTransport", "TandemMessageIndex", "TandemMessageQueries", "TandemNodeAPI",
                "TandemNodeRuntime", "TandemPush", "TandemQueueAPI", "TandemRaft", "TandemReplica", "TandemRetention",
                "TandemSecurity", "TandemSharedAPI", "TandemSimulatedDisk", "TandemStorage", httpTypes, logging,
            ]
        ),
        tests("Tests/Unit/SQSTests", ["TandemBroker", "TandemHTTPServer", "TandemSQS", "TandemSecurity", httpTypes]),
        tests(
            "Tests/Unit/TandemTests",
            [
                "TandemAPI", "TandemBroker", "TandemClient", "TandemClientCommands", "TandemCommandSupport",
                "TandemHTTPServer", "TandemNodeRuntime", "TandemQueueAPI", "TandemRaft", "TandemReplica",
                "TandemSecurity", "TandemSharedAPI", "TandemStorage", "tandem", argumentParser, httpTypes, logging,
            ]
        ),
        tests(
            "Tests/Unit/ContractTests",
            [
                "APITestSupport", "OpenAPITestSupport", "TandemAPI", "TandemBroker", "TandemConsumers",
                "TandemHTTPServer", "TandemHTTPTransport", "TandemMessageQueries", "TandemNodeAPI", "TandemNodeRuntime",
                "TandemQueueAPI", "TandemRaft", "TandemReplica", "TandemRetention", "TandemSecurity", "TandemSharedAPI",
                httpTypes, logging,
            ]
        ),
        tests(
            "Tests/Unit/SimulationTests",
            ["TandemBroker", "TandemFormat", "TandemRaft", "TandemSimulatedDisk", "TandemSimulation"],
            exclude: ["Scenarios"]
        ),
        tests("Tests/Unit/TidyTests", ["ProcessTestSupport"]),

        tests(
            "Tests/System/Acceptance",
            name: "AcceptanceTests",
            [
                "ChatExample", "OpenAPITestSupport", "ProcessTestSupport", "SocketTestSupport", "TandemBroker",
                "TandemClient", "TandemHTTPClient", "TandemHTTPTransport", "TandemSecurity", "TandemTesting",
                "TandemURLSession", httpTypes, inMemoryLogging, logging,
            ]
        ),
        tests(
            "Tests/System/Chaos",
            name: "ChaosTests",
            [
                "ProcessTestSupport", "SocketTestSupport", "TandemClient", "TandemFormat", "TandemHTTPClient",
                "TandemHTTPTransport", "TandemRaft", "TandemSecurity", "TandemStorage", "TandemTesting",
                "messages-example", "queue-worker", httpTypes,
            ]
        ),
        tests(
            "Tests/Released",
            name: "ReleasedTests",
            [
                "OpenAPITestSupport", "ProcessTestSupport", "TandemBroker", "TandemClient", "TandemConsumers",
                "TandemCron", "TandemFormat", "TandemRaft", "TandemReplica", "TandemSecurity", "TandemStateMachine",
                "TandemTesting",
            ],
            exclude: [
                "API", "ChangedExamples.txt", "Directories", "Encodings.txt", "Interface.txt", "Packages",
                "releases.txt",
            ]
        ),

        .systemLibrary(name: "CTandemGnuTLSClient", path: "Tests/Support/CGnuTLSClient"),
        testSupport("Tests/Support/SocketTestSupport"),
        testSupport("Tests/Support/TestSelection"),
        program(
            "deploy/examples",
            name: "messages-example",
            ["TandemClient"],
            exclude: [
                "hummingbird-shop", "chat", "go", "java", "messages.py", "messages.sh", "signup", "swift-chat",
                "worker.mjs", "worker.py",
            ]
        ),
        library("deploy/examples/swift-chat", name: "ChatExample", ["TandemClient"]),
        program("Tests/Support/QueueWorker", name: "queue-worker", ["TandemClient", logging]),
        program("Tests/Support/BriefClient", name: "brief-client", ["TandemClient"]),
        testSupport(
            "Tests/Support/APITestSupport",
            [
                "TandemBroker", "TandemCollections", "TandemConsumers", "TandemHTTPServer", "TandemHTTPTransport",
                "TandemMessageQueries", "TandemNodeAPI", "TandemNodeRuntime", "TandemQueueAPI", "TandemRaft",
                "TandemReplica", "TandemRetention", "TandemSharedAPI", httpTypes, logging,
            ]
        ),
        testSupport("Tests/Support/ConsumerTestSupport", ["TandemBroker", "TandemConsumers"]),
        testSupport("Tests/Support/OpenAPITestSupport", ["TandemYAML", httpTypes]),
        testSupport("Tests/Support/ProcessTestSupport", ["TandemClient", "TandemTesting"]),
    ]
)

// The same API on NATS JetStream. It is opt-in, so that `swift build` and `swift test` work without libnats.
if Context.environment["WITH_LIBNATS"] != nil {
    package.products.append(.executable(name: "tandem-gateway", targets: ["tandem-gateway"]))
    package.targets += [
        .systemLibrary(name: "CTandemNATS", path: "Sources/System/CNATS", providers: [.apt(["libnats-dev"])]),
        library(
            "Sources/Gateway/JetStream",
            [
                "CTandemNATS", "TandemBroker", "TandemCoding", "TandemConsumers", "TandemHTTPServer",
                "TandemHTTPTransport", "TandemMessageQueries", "TandemSecurity", "TandemSharedAPI", "TandemThreads",
                deque, httpTypes, logging,
            ]
        ),
        program(
            "Sources/Gateway/tandem-gateway",
            [
                "TandemAPI", "TandemCommandSupport", "TandemHTTPServer", "TandemJetStream", "TandemSecurity",
                "TandemSharedAPI", argumentParser, logging,
            ]
        ),
        tests("Tests/Unit/JetStreamTests", ["TandemBroker", "TandemConsumers", "TandemJetStream", "TandemSharedAPI"]),
    ]
}

// `deploy/package` and the images set this variable to the lines of deploy/dependencies.txt: a name and a version each.
// A version outside its range is not used, which `deploy/package` reports.
if let lines = Context.environment["TANDEM_EXACT_VERSIONS"]?.split(separator: "\n") {
    package.dependencies = package.dependencies.map { dependency in
        guard case .sourceControl(_, let url, .range(let range)) = dependency.kind,
            let line = lines.first(where: { $0.hasPrefix(folder(of: url) + " ") }),
            let version = Version(String(line.dropFirst(folder(of: url).count + 1))), range.contains(version)
        else { return dependency }
        return .package(url: url, exact: version)
    }
}

// All test targets form one program, so `deploy/test --filter` names those that it needs.
if let names = Context.environment["TANDEM_TEST_TARGETS"]?.split(separator: ",").map(String.init), !names.isEmpty {
    package.targets.removeAll { $0.isTest && !names.contains($0.name) }
}

// Dynamic exclusivity checks cost an optimized server about 5% of its instructions. Debug builds, which the tests use,
// keep them. The client libraries must not depend on these modules.
let serverModules: Set<String> = [
    "TandemBroker", "TandemCollections", "TandemConsumers", "TandemCron", "TandemSharedAPI", "TandemHTTPServer",
    "TandemMessageIndex", "TandemMessageQueries", "TandemNodeRuntime", "TandemNodeAPI", "TandemQueueAPI", "TandemPush",
    "TandemRaft", "TandemReplica", "TandemRetention", "TandemStateMachine", "TandemStorage",
]
for target in package.targets where serverModules.contains(target.name) {
    target.swiftSettings?.append(.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release)))
}

// Only `deploy/test` sets this variable, for a build that is otherwise unoptimized. In the other modules, the optimizer
// would take more time than it saves the tests. A frontend flag takes precedence over the -Onone of the command line.
if Context.environment["TANDEM_OPTIMIZE_CORE"] == "1" {
    let folders = [
        "Sources/Core/", "Sources/Gateway/", "Sources/Network/", "Sources/Queues/", "Sources/Server/",
        "Sources/System/", "Tests/Simulator/",
    ]
    for target in package.targets where folders.contains(where: { target.path?.hasPrefix($0) == true }) {
        target.swiftSettings?.append(.unsafeFlags(["-Xfrontend", "-O", "-assert-config", "Debug"]))
    }
}

// Only `deploy/test fuzz` sets this variable. Modules without a parser are not instrumented, to save build time.
if Context.environment["TANDEM_BUILD_FUZZER"] != nil {
    let optimized = ["Messaging", "TandemBroker", "TandemCoding", "TandemSecurity"]
    let parsers =
        optimized + [
            "CTandemGnuTLS", "TandemConsumers", "TandemCron", "TandemSharedAPI", "TandemHTTPServer",
            "TandemMessageQueries", "TandemNodeRuntime", "TandemNodeAPI", "TandemQueueAPI", "TandemRaft", "TandemSQS",
        ]
    for target in package.targets where parsers.contains(target.name) {
        target.swiftSettings?.append(.unsafeFlags(["-sanitize=fuzzer,address"]))
        if optimized.contains(target.name) { target.swiftSettings?.append(.unsafeFlags(["-O"])) }
        if target.swiftSettings == nil { target.cSettings = [.unsafeFlags(["-fsanitize=fuzzer-no-link,address"])] }
    }
    let others = ["TandemFormat", "TandemReplica", "TandemStateMachine", "TandemStorage"]
    let fuzzer = program(
        "Tests/Fuzz",
        name: "fuzz",
        (parsers + others).map { .target(name: $0) } + [httpTypes]
    )
    fuzzer.linkerSettings = [.unsafeFlags(["-sanitize=fuzzer,address"])]
    package.targets.append(fuzzer)
}

// MARK: Kinds of targets

func library(_ path: String, name: String? = nil, _ dependencies: [Target.Dependency] = []) -> Target {
    let folderName = folder(of: path)
    let prefixedName = folderName.hasPrefix("Tandem") ? folderName : "Tandem" + folderName
    return inSwift(.target(name: name ?? prefixedName, dependencies: dependencies, path: path))
}

func testSupport(_ path: String, _ dependencies: [Target.Dependency] = []) -> Target {
    library(path, name: folder(of: path), dependencies)
}

func program(_ path: String, name: String? = nil, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target
{
    inSwift(.executableTarget(name: name ?? folder(of: path), dependencies: dependencies, path: path, exclude: exclude))
}

func tests(_ path: String, name: String? = nil, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
    let dependencies = dependencies + ["TestSelection"]
    return inSwift(
        .testTarget(name: name ?? folder(of: path), dependencies: dependencies, path: path, exclude: exclude)
    )
}

func cTarget(
    _ path: String,
    name: String,
    _ dependencies: [Target.Dependency] = [],
    exclude: [String] = [],
    links library: String? = nil
) -> Target {
    let linkerSettings: [LinkerSetting]? = library.map { [.linkedLibrary($0)] }
    return .target(
        name: name,
        dependencies: dependencies,
        path: path,
        exclude: exclude,
        linkerSettings: linkerSettings
    )
}

/// A product that SwiftPM fetches and builds only with the trait of the same name.
func optional(_ name: String, package: String) -> Target.Dependency {
    .product(name: name, package: package, condition: .when(traits: [name]))
}

/// A target that the client libraries need only on Linux. Swift Build compiles the dependencies of an excluded target,
/// so each of those that requires Linux needs this condition too.
func onLinux(_ name: String) -> Target.Dependency { .target(name: name, condition: .when(platforms: [.linux])) }

func folder(of path: String) -> String { path.split(separator: "/").last.map(String.init) ?? path }

/// Every Swift target uses Swift 6 mode, explicit existentials, and imports that state what they expose.
func inSwift(_ target: Target) -> Target {
    target.swiftSettings = [
        .swiftLanguageMode(.v6),
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("InternalImportsByDefault"),
    ]
    return target
}
