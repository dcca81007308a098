// swift-tools-version: 6.2
import PackageDescription

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let httpTypes = Target.Dependency.product(name: "HTTPTypes", package: "swift-http-types")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let inMemoryLogging = Target.Dependency.product(name: "InMemoryLogging", package: "swift-log")

let applePlatforms: [Platform] = [.macOS, .iOS, .macCatalyst, .tvOS, .watchOS, .visionOS]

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
    // Module names are global in an application, so the C targets and all that the client libraries link have a prefix.
    targets: [
        library("Sources/Core/Raft", ["CTandemChecksum", "TandemCoding", deque]),
        library("Sources/Core/Messaging", ["TandemCoding"]),
        library("Sources/Core/Consumers", ["Messaging", "TandemCoding", deque]),
        library("Sources/Core/Coding", name: "TandemCoding"),
        library("Sources/Core/Storage", ["CTandemSystem", "Raft", "TandemCoding"]),
        library("Sources/Core/Replica", ["Consumers", "Messaging", "Raft", "Storage", "TandemCoding", deque, heap]),

        library("Sources/Server/MessageQueries", ["Messaging"]),
        library(
            "Sources/Server/MessageIndex",
            ["CTandemIndexVFS", "Messaging", "Raft", "Storage", "TandemCoding", heap]
        ),
        library("Sources/Server/Security", ["CTandemGnuTLS", "Messaging", "TandemAPI", "TandemCoding"]),
        library(
            "Sources/Server/Node",
            [
                "CTandemSystem", "Consumers", "MessageIndex", "MessageQueries", "Messaging", "Raft", "Replica",
                "Security", "Storage", "TandemAPI", "TandemCoding", "TandemHTTPClient", "TandemHTTPTransport",
                "TandemThreads", deque, httpTypes,
                logging,
            ]
        ),
        cTarget("Sources/Server/COpenAPI", name: "CTandemOpenAPI"),
        cTarget("Sources/Console", name: "CTandemConsole", exclude: ["Web"]),
        library(
            "Sources/Server/HTTPAPI",
            [
                "CTandemOpenAPI", "CTandemZlib", "Consumers", "HTTPServer", "MessageQueries", "Messaging", "Security",
                "TandemAPI", "TandemCoding", "TandemHTTPTransport", "TandemThreads", httpTypes, logging,
            ]
        ),
        library(
            "Sources/Server/NodeAPI",
            [
                "CTandemConsole", "Consumers", "HTTPAPI", "HTTPServer", "MessageQueries", "Messaging", "Node", "Raft",
                "Replica", "Security", "TandemAPI", "TandemCoding", "TandemHTTPClient", "TandemHTTPTransport",
                "TandemThreads", httpTypes,
                logging,
            ]
        ),
        library(
            "Sources/Server/SQS",
            [
                "Consumers", "HTTPAPI", "HTTPServer", "Messaging", "NodeAPI", "Security", "TandemCoding",
                "TandemHTTPTransport",
                httpTypes, logging,
            ]
        ),

        library(
            "Sources/Network/HTTPServer",
            ["CTandemMicroHTTPD", "Security", "TandemCoding", "TandemThreads", deque, httpTypes, logging]
        ),
        library("Sources/Network/HTTPTransport", name: "TandemHTTPTransport", [httpTypes]),
        library(
            "Sources/Network/URLSessionTransport",
            name: "TandemURLSessionTransport",
            ["TandemHTTPTransport", httpTypes]
        ),
        library(
            "Sources/Network/HTTPClient",
            name: "TandemHTTPClient",
            ["CTandemCurl", "TandemCoding", "TandemHTTPTransport", "TandemThreads", deque, httpTypes]
        ),

        library("Sources/Client/TandemAPI", ["Messaging"]),
        library(
            "Sources/Client/TandemClient",
            [
                "Messaging", "TandemAPI", "TandemCoding", "TandemHTTPTransport", httpTypes, logging,
                optional("ServiceLifecycle", package: "swift-service-lifecycle"),
                optional("Tracing", package: "swift-distributed-tracing"),
                .target(name: "TandemHTTPClient", condition: .when(platforms: [.linux])),
                .target(name: "TandemURLSessionTransport", condition: .when(platforms: applePlatforms)),
            ]
        ),
        library(
            "Sources/Client/TandemURLSession",
            ["TandemClient", "TandemHTTPTransport", "TandemURLSessionTransport"]
        ),
        library(
            "Sources/Client/TandemTesting",
            ["TandemClient", "TandemHTTPClient", "TandemHTTPTransport", httpTypes]
        ),

        library(
            "Sources/Command/CommandSupport",
            [
                "CTandemSystem", "HTTPAPI", "HTTPServer", "Messaging", "Security", "TandemAPI", "TandemCoding",
                "TandemHTTPClient", "TandemHTTPTransport", "TandemThreads", argumentParser, httpTypes, logging,
            ]
        ),
        library("Sources/Command/YAML", ["CTandemYAML"]),
        program(
            "Sources/Command/tandem",
            [
                "CTandemSystem", "CommandSupport", "HTTPAPI", "HTTPServer", "MessageIndex", "Messaging", "Node",
                "NodeAPI", "Raft", "SQS", "Security", "Storage", "TandemAPI", "TandemClient", "TandemCoding",
                "TandemHTTPClient", "TandemHTTPTransport", "TandemThreads", "YAML", argumentParser, httpTypes, logging,
            ]
        ),

        library("Sources/Simulator/SimulatedDisk", ["Raft", "Storage"]),
        library(
            "Sources/Simulator/Simulation",
            ["Consumers", "Messaging", "Raft", "Replica", "SimulatedDisk", "Storage", deque, heap]
        ),
        program("Sources/Simulator/simulate", ["Raft", "Simulation", argumentParser]),

        cTarget("Sources/System/CChecksum", name: "CTandemChecksum"),
        cTarget("Sources/System/CSystem", name: "CTandemSystem"),
        library("Sources/System/Threads", name: "TandemThreads", ["CTandemSystem"]),
        cTarget("Sources/System/CIndexVFS", name: "CTandemIndexVFS", ["CTandemChecksum"], links: "sqlite3"),
        cTarget("Sources/System/CGnuTLS", name: "CTandemGnuTLS", links: "gnutls"),
        cTarget("Sources/System/CMicroHTTPD", name: "CTandemMicroHTTPD", links: "microhttpd"),
        cTarget("Sources/System/CCurl", name: "CTandemCurl", links: "curl"),
        .systemLibrary(name: "CTandemYAML", path: "Sources/System/CYAML", providers: [.apt(["libyaml-dev"])]),
        .systemLibrary(name: "CTandemZlib", path: "Sources/System/CZlib", providers: [.apt(["zlib1g-dev"])]),

        tests("Tests/Unit/RaftTests", ["Raft"]),
        tests("Tests/Unit/MessagingTests", ["Messaging", "TandemCoding"]),
        tests("Tests/Unit/ConsumersTests", ["Consumers", "Messaging", "Raft"]),
        tests("Tests/Unit/MessageQueriesTests", ["MessageQueries", "Messaging"]),
        tests("Tests/Unit/SecurityTests", ["Messaging", "Security"]),
        tests(
            "Tests/Unit/ReplicaTests",
            ["Consumers", "Messaging", "Node", "Raft", "Replica", "SimulatedDisk", "Storage"]
        ),
        tests("Tests/Unit/StorageTests", ["Raft", "SimulatedDisk", "Storage"]),
        tests(
            "Tests/Unit/MessageIndexTests",
            ["CTandemIndexVFS", "MessageIndex", "Messaging", "Raft", "SimulatedDisk", "Storage"]
        ),
        tests(
            "Tests/Unit/HTTPServerTests",
            [
                "CTandemGnuTLSClient", "HTTPServer", "Security", "SocketTestSupport", "TandemHTTPClient",
                "TandemHTTPTransport", "TandemTesting", "TandemThreads", httpTypes, logging,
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
                "brief-client",
                httpTypes,
            ]
        ),
        tests(
            "Tests/Unit/NodeTests",
            [
                "Consumers", "HTTPServer", "MessageIndex", "MessageQueries", "Messaging", "Node", "Raft", "Replica",
                "SimulatedDisk", "Storage", "TandemAPI", "TandemCoding", "TandemHTTPClient", "TandemHTTPTransport",
                "TandemThreads", httpTypes,
                logging,
            ]
        ),
        tests(
            "Tests/Unit/APITests",
            [
                "APITestSupport", "Consumers", "HTTPAPI", "HTTPServer", "MessageQueries", "Messaging", "Node",
                "NodeAPI", "OpenAPITestSupport", "Raft", "Replica", "Security", "SimulatedDisk", "SocketTestSupport",
                "Storage", "TandemAPI", "TandemCoding", "TandemHTTPClient", "TandemHTTPTransport", httpTypes, logging,
            ]
        ),
        tests("Tests/Unit/SQSTests", ["HTTPServer", "Messaging", "SQS", "Security", httpTypes]),
        tests(
            "Tests/Unit/TandemTests",
            [
                "CommandSupport", "HTTPAPI", "HTTPServer", "Messaging", "Node", "NodeAPI", "Raft", "Replica",
                "Security", "Storage", "TandemAPI", "TandemClient", "tandem", argumentParser, httpTypes, logging,
            ]
        ),
        tests(
            "Tests/Unit/ContractTests",
            [
                "APITestSupport", "Consumers", "HTTPAPI", "HTTPServer", "MessageQueries", "Messaging", "Node",
                "NodeAPI", "OpenAPITestSupport", "Raft", "Replica", "Security", "TandemAPI", "TandemHTTPTransport",
                httpTypes, logging,
            ]
        ),
        tests(
            "Tests/Unit/SimulationTests",
            ["Messaging", "Raft", "SimulatedDisk", "Simulation"],
            exclude: ["Scenarios"]
        ),
        tests("Tests/Unit/TidyTests", ["ProcessTestSupport"]),

        tests(
            "Tests/System/Acceptance",
            name: "AcceptanceTests",
            [
                "OpenAPITestSupport", "ProcessTestSupport", "Security", "SocketTestSupport", "TandemClient",
                "TandemHTTPClient", "TandemHTTPTransport", "TandemTesting", "TandemURLSession", httpTypes,
                inMemoryLogging, logging,
            ]
        ),
        tests(
            "Tests/System/Chaos",
            name: "ChaosTests",
            [
                "ProcessTestSupport", "Raft", "Security", "SocketTestSupport", "Storage", "TandemClient",
                "TandemHTTPClient", "TandemHTTPTransport", "TandemTesting", "messages-example", "queue-worker",
                httpTypes,
            ]
        ),
        tests(
            "Tests/Released",
            name: "ReleasedTests",
            [
                "Consumers", "Messaging", "OpenAPITestSupport", "ProcessTestSupport", "Raft", "Replica", "Security",
                "TandemClient", "TandemTesting",
            ],
            exclude: ["API", "Directories", "Encodings.txt", "Interface.txt", "Packages", "releases.txt"]
        ),

        .systemLibrary(name: "CTandemGnuTLSClient", path: "Tests/Support/CGnuTLSClient"),
        library("Tests/Support/SocketTestSupport"),
        library("Tests/Support/TestSelection"),
        program(
            "deploy/examples",
            name: "messages-example",
            ["TandemClient"],
            exclude: [
                "hummingbird-shop", "chat", "messages.py", "messages.sh", "signup", "worker.mjs", "worker.py",
            ]
        ),
        program("Tests/Support/QueueWorker", name: "queue-worker", ["TandemClient", logging]),
        program("Tests/Support/BriefClient", name: "brief-client", ["TandemClient"]),
        library(
            "Tests/Support/APITestSupport",
            [
                "Consumers", "HTTPAPI", "HTTPServer", "MessageQueries", "Messaging", "Node", "NodeAPI", "Raft",
                "Replica", "TandemHTTPTransport", httpTypes, logging,
            ]
        ),
        library("Tests/Support/OpenAPITestSupport", ["YAML", httpTypes]),
        library("Tests/Support/ProcessTestSupport", ["TandemTesting"]),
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
                "CTandemNATS", "Consumers", "HTTPAPI", "HTTPServer", "MessageQueries", "Messaging", "Security",
                "TandemCoding", "TandemHTTPTransport", "TandemThreads", deque, httpTypes, logging,
            ]
        ),
        program(
            "Sources/Gateway/tandem-gateway",
            ["CommandSupport", "HTTPAPI", "HTTPServer", "JetStream", "Security", "TandemAPI", argumentParser, logging]
        ),
        tests("Tests/Unit/JetStreamTests", ["Consumers", "HTTPAPI", "JetStream", "Messaging"]),
    ]
}

// Dynamic exclusivity checks cost an optimized server about 5% of its instructions. Debug builds, which the tests use,
// keep them. The client libraries must not depend on these modules.
let serverModules: Set<String> = [
    "Consumers", "HTTPAPI", "HTTPServer", "MessageIndex", "MessageQueries", "Node", "NodeAPI", "Raft", "Replica",
    "Storage",
]
for target in package.targets where serverModules.contains(target.name) {
    target.swiftSettings?.append(.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release)))
}

// Only `deploy/test` sets this variable, for a build that is otherwise unoptimized. The simulator and the tests spend
// most of their time in these modules. A frontend flag takes precedence over the -Onone of the command line.
if Context.environment["TANDEM_OPTIMIZE_CORE"] == "1" {
    let core = ["Consumers", "Messaging", "Raft", "Replica", "SimulatedDisk", "Simulation", "Storage", "TandemCoding"]
    for target in package.targets where core.contains(target.name) {
        target.swiftSettings?.append(.unsafeFlags(["-Xfrontend", "-O", "-assert-config", "Debug"]))
    }
}

// Only `deploy/test fuzz` sets this variable. Modules without a parser are not instrumented, to save build time.
if Context.environment["TANDEM_BUILD_FUZZER"] != nil {
    let optimized = ["Messaging", "Security", "TandemCoding"]
    let parsers = optimized + ["CTandemGnuTLS", "Consumers", "HTTPAPI", "HTTPServer", "Node", "NodeAPI", "Raft", "SQS"]
    for target in package.targets where parsers.contains(target.name) {
        target.swiftSettings?.append(.unsafeFlags(["-sanitize=fuzzer,address"]))
        if optimized.contains(target.name) { target.swiftSettings?.append(.unsafeFlags(["-O"])) }
        if target.swiftSettings == nil { target.cSettings = [.unsafeFlags(["-fsanitize=fuzzer-no-link,address"])] }
    }
    let fuzzer = program(
        "Tests/Fuzz",
        name: "fuzz",
        (parsers + ["Replica", "Storage"]).map { .target(name: $0) } + [httpTypes]
    )
    fuzzer.linkerSettings = [.unsafeFlags(["-sanitize=fuzzer,address"])]
    package.targets.append(fuzzer)
}

// MARK: Kinds of targets

func library(_ path: String, name: String? = nil, _ dependencies: [Target.Dependency] = []) -> Target {
    inSwift(.target(name: name ?? folder(of: path), dependencies: dependencies, path: path))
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
