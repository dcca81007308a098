// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "shop",
    platforms: [.macOS(.v15)],
    dependencies: [
        .package(name: "tandem", path: "../../..", traits: ["ServiceLifecycle", "Tracing"]),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1", traits: []),
    ],
    targets: [
        .executableTarget(
            name: "Shop",
            dependencies: [
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "TandemClient", package: "tandem"),
            ]
        ),
        .testTarget(name: "ShopTests", dependencies: ["Shop", .product(name: "TandemTesting", package: "tandem")]),
    ]
)
