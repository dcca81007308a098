// swift-tools-version: 6.2
import PackageDescription

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")
let httpTypes = Target.Dependency.product(name: "HTTPTypes", package: "swift-http-types")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")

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
    dependencies: [
        // CommandDescription uses `_dumpHelp()`, which may change in a minor release.
        .package(url: "https://github.com/apple/swift-argument-parser", .upToNextMinor(from: "1.8.2")),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    ],
    targets: [
        library("Sources/Core/Raft", ["CChecksum", "Coding", deque]),
        library("Sources/Core/Messaging", ["Coding"]),
        library("Sources/Core/Consumers", ["Coding", "Messaging", deque]),
        library("Sources/Core/Coding"),
        library("Sources/Core/Storage", ["CSystem", "Coding", "Raft"]),
        library("Sources/Core/Replica", ["Coding", "Consumers", "Messaging", "Raft", "Storage", deque, heap]),

        library("Sources/Server/MessageQueries", ["Messaging"]),
        library("Sources/Server/MessageIndex", ["CIndexVFS", "Coding", "Messaging", "Raft", "Storage", heap]),
        library("Sources/Server/Security", ["CGnuTLS", "Coding", "Messaging", "TandemAPI"]),
        library(
            "Sources/Server/Node",
            [
                "CSystem", "Coding", "Consumers", "HTTPClient", "HTTPTransport", "MessageIndex", "MessageQueries",
                "Messaging", "Raft", "Replica", "Security", "Storage", "TandemAPI", "Threads", deque, httpTypes,
                logging,
            ]
        ),
        cTarget("Sources/Server/COpenAPI"),
        cTarget("Sources/Console", name: "CConsole", exclude: ["Web"]),
        library(
            "Sources/Server/HTTPAPI",
            [
                "COpenAPI", "CZlib", "Coding", "Consumers", "HTTPServer", "HTTPTransport", "MessageQueries",
                "Messaging",
                "Security", "TandemAPI", "Threads", httpTypes, logging,
            ]
        ),
        library(
            "Sources/Server/NodeAPI",
            [
                "CConsole", "Coding", "Consumers", "HTTPAPI", "HTTPClient", "HTTPServer", "HTTPTransport",
                "MessageQueries", "Messaging", "Node", "Raft", "Replica", "Security", "TandemAPI", "Threads", httpTypes,
                logging,
            ]
        ),
        library(
            "Sources/Server/SQS",
            [
                "Coding", "Consumers", "HTTPAPI", "HTTPServer", "HTTPTransport", "Messaging", "NodeAPI", "Security",
                httpTypes, logging,
            ]
        ),

        library(
            "Sources/Network/HTTPServer",
            ["CMicroHTTPD", "Coding", "Security", "Threads", deque, httpTypes, logging]
        ),
        library("Sources/Network/HTTPTransport", [httpTypes]),
        library("Sources/Network/URLSessionTransport", ["HTTPTransport", httpTypes]),
        library("Sources/Network/HTTPClient", ["CCurl", "Coding", "HTTPTransport", "Threads", deque, httpTypes]),

        library("Sources/Client/TandemAPI", ["Messaging"]),
        library(
            "Sources/Client/TandemClient",
            [
                "Coding", "HTTPTransport", "Messaging", "TandemAPI", httpTypes,
                .target(name: "HTTPClient", condition: .when(platforms: [.linux])),
                .target(name: "URLSessionTransport", condition: .when(platforms: applePlatforms)),
            ]
        ),
        library("Sources/Client/TandemURLSession", ["HTTPTransport", "TandemClient", "URLSessionTransport"]),
        library("Sources/Client/TandemTesting", ["HTTPClient", "HTTPTransport", "TandemClient", httpTypes]),

        library(
            "Sources/Command/CommandSupport",
            [
                "CSystem", "Coding", "HTTPAPI", "HTTPClient", "HTTPServer", "HTTPTransport", "Messaging", "Security",
                "TandemAPI", "Threads", argumentParser, httpTypes, logging,
            ]
        ),
        library("Sources/Command/YAML", ["CYAML"]),
        program(
            "Sources/Command/tandem",
            [
                "CSystem", "Coding", "CommandSupport", "HTTPAPI", "HTTPClient", "HTTPServer", "HTTPTransport",
                "MessageIndex", "Messaging", "Node", "NodeAPI", "Raft", "SQS", "Security", "Storage", "TandemAPI",
                "TandemClient", "Threads", "YAML", argumentParser, httpTypes, logging,
            ]
        ),

        library("Sources/Simulator/SimulatedDisk", ["Raft", "Storage"]),
        library(
            "Sources/Simulator/Simulation",
            ["Consumers", "Messaging", "Raft", "Replica", "SimulatedDisk", "Storage", deque, heap]
        ),
        program("Sources/Simulator/simulate", ["Raft", "Simulation", argumentParser]),

        cTarget("Sources/System/CChecksum"),
        cTarget("Sources/System/CSystem"),
        library("Sources/System/Threads", ["CSystem"]),
        cTarget("Sources/System/CIndexVFS", ["CChecksum"], links: "sqlite3"),
        cTarget("Sources/System/CGnuTLS", links: "gnutls"),
        cTarget("Sources/System/CMicroHTTPD", links: "microhttpd"),
        cTarget("Sources/System/CCurl", links: "curl"),
        .systemLibrary(name: "CYAML", path: "Sources/System/CYAML", providers: [.apt(["libyaml-dev"])]),
        .systemLibrary(name: "CZlib", path: "Sources/System/CZlib", providers: [.apt(["zlib1g-dev"])]),

        tests("Tests/Unit/RaftTests", ["Raft"]),
        tests("Tests/Unit/MessagingTests", ["Coding", "Messaging"]),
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
            ["CIndexVFS", "MessageIndex", "Messaging", "Raft", "SimulatedDisk", "Storage"]
        ),
        tests(
            "Tests/Unit/HTTPServerTests",
            [
                "CGnuTLSClient", "HTTPClient", "HTTPServer", "HTTPTransport", "Security", "SocketTestSupport",
                "TandemTesting", "Threads", httpTypes, logging,
            ]
        ),
        tests("Tests/Unit/HTTPClientTests", ["HTTPClient", "HTTPTransport", "SocketTestSupport", httpTypes]),
        tests(
            "Tests/Unit/TandemClientTests",
            [
                "HTTPTransport", "Messaging", "SocketTestSupport", "TandemClient", "TandemURLSession", "brief-client",
                httpTypes,
            ]
        ),
        tests(
            "Tests/Unit/NodeTests",
            [
                "Coding", "Consumers", "HTTPClient", "HTTPServer", "HTTPTransport", "MessageIndex", "MessageQueries",
                "Messaging", "Node", "Raft", "Replica", "SimulatedDisk", "Storage", "TandemAPI", "Threads", httpTypes,
                logging,
            ]
        ),
        tests(
            "Tests/Unit/APITests",
            [
                "APITestSupport", "Coding", "Consumers", "HTTPAPI", "HTTPClient", "HTTPServer", "HTTPTransport",
                "MessageQueries", "Messaging", "Node", "NodeAPI", "OpenAPITestSupport", "Raft", "Replica", "Security",
                "SimulatedDisk", "SocketTestSupport", "Storage", "TandemAPI", httpTypes, logging,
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
                "APITestSupport", "Consumers", "HTTPAPI", "HTTPServer", "HTTPTransport", "MessageQueries", "Messaging",
                "Node", "NodeAPI", "OpenAPITestSupport", "Raft", "Replica", "Security", "TandemAPI", httpTypes, logging,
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
                "HTTPClient", "HTTPTransport", "OpenAPITestSupport", "ProcessTestSupport", "Security",
                "SocketTestSupport", "TandemClient", "TandemTesting", "TandemURLSession", httpTypes,
            ]
        ),
        tests(
            "Tests/System/Chaos",
            name: "ChaosTests",
            [
                "HTTPClient", "HTTPTransport", "ProcessTestSupport", "Raft", "Security", "SocketTestSupport", "Storage",
                "TandemClient", "TandemTesting", "messages-example", "queue-worker", httpTypes,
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

        .systemLibrary(name: "CGnuTLSClient", path: "Tests/Support/CGnuTLSClient"),
        library("Tests/Support/SocketTestSupport"),
        program(
            "deploy/examples",
            name: "messages-example",
            ["TandemClient"],
            exclude: ["messages.html", "messages.py", "messages.sh", "signup", "worker.mjs", "worker.py"]
        ),
        program("Tests/Support/QueueWorker", name: "queue-worker", ["TandemClient"]),
        program("Tests/Support/BriefClient", name: "brief-client", ["TandemClient"]),
        library(
            "Tests/Support/APITestSupport",
            [
                "Consumers", "HTTPAPI", "HTTPServer", "HTTPTransport", "MessageQueries", "Messaging", "Node", "NodeAPI",
                "Raft", "Replica", httpTypes, logging,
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
        .systemLibrary(name: "CNATS", path: "Sources/System/CNATS", providers: [.apt(["libnats-dev"])]),
        library(
            "Sources/Gateway/JetStream",
            [
                "CNATS", "Coding", "Consumers", "HTTPAPI", "HTTPServer", "HTTPTransport", "MessageQueries", "Messaging",
                "Security", "Threads", deque, httpTypes, logging,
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
    let core = ["Coding", "Consumers", "Messaging", "Raft", "Replica", "SimulatedDisk", "Simulation", "Storage"]
    for target in package.targets where core.contains(target.name) {
        target.swiftSettings?.append(.unsafeFlags(["-Xfrontend", "-O", "-assert-config", "Debug"]))
    }
}

// Only `deploy/test fuzz` sets this variable. Modules without a parser are not instrumented, to save build time.
if Context.environment["TANDEM_BUILD_FUZZER"] != nil {
    let optimized = ["Coding", "Messaging", "Security"]
    let parsers = optimized + ["CGnuTLS", "Consumers", "HTTPAPI", "HTTPServer", "Node", "NodeAPI", "Raft", "SQS"]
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
    inSwift(.testTarget(name: name ?? folder(of: path), dependencies: dependencies, path: path, exclude: exclude))
}

func cTarget(
    _ path: String,
    name: String? = nil,
    _ dependencies: [Target.Dependency] = [],
    exclude: [String] = [],
    links library: String? = nil
) -> Target {
    let linkerSettings: [LinkerSetting]? = library.map { [.linkedLibrary($0)] }
    return .target(
        name: name ?? folder(of: path),
        dependencies: dependencies,
        path: path,
        exclude: exclude,
        linkerSettings: linkerSettings
    )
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
