import Foundation

/// Finds the `tandem` program that a throwaway cluster runs.
package enum TandemBinary {
    /// Checks `TANDEM_BINARY`, then the test program's directory (where SwiftPM builds both), then the `PATH`.
    package static func locate(environment: [String: String] = ProcessInfo.processInfo.environment) throws -> String {
        #if os(Linux)
            return try search(environment)
        #else
            throw ThrowawayClusterError(
                .binaryNotFound,
                "Only Linux can run Tandem's nodes. Start a cluster with Docker Compose, and set "
                    + "\(ExistingCluster.urlVariable) to its URLs."
            )
        #endif
    }

    private static func search(_ environment: [String: String]) throws -> String {
        if let path = environment["TANDEM_BINARY"], !path.isEmpty {
            if FileManager.default.isExecutableFile(atPath: path) { return path }
            throw ThrowawayClusterError(.binaryNotFound, "TANDEM_BINARY is \(path), which is not executable.")
        }
        let test = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        // `swift test` runs the bundle itself; other runners are given its path.
        let bundles = CommandLine.arguments.filter { $0.hasSuffix(".xctest") }.map { URL(fileURLWithPath: $0) }
        let besides = ([test] + bundles).map { $0.deletingLastPathComponent().appendingPathComponent("tandem").path }
        let onPath = (environment["PATH"] ?? "").split(separator: ":").map { "\($0)/tandem" }
        if let found = (besides + onPath).first(where: FileManager.default.isExecutableFile(atPath:)) { return found }
        throw ThrowawayClusterError(
            .binaryNotFound,
            "No tandem executable at \(besides.joined(separator: ", ")) or on the PATH. Run `swift build --product "
                + "tandem`, set TANDEM_BINARY, or set \(ExistingCluster.urlVariable) to the URLs of a running cluster."
        )
    }
}
