import Foundation

/// Decides from environment variables which system tests run, and against which cluster.
package struct TestEnvironment: Sendable {
    /// Whether tests may start nodes, use extra packages and, as root, create mounts and networks.
    package let runsSystemTests: Bool
    /// The existing nodes that acceptance tests write to. If empty, they start their own cluster.
    package let clusterURLs: [String]
    /// Whether `TANDEM_URL` names another machine without the opt-in.
    package let ignoresURL: Bool

    /// Flags for tests that need a stable primary, because a busy machine can exceed the default election timeout.
    /// During an election, a write without an idempotency key may get 503 or 504.
    package static let steady: [String] = ["--election-timeout", "1s"]

    package static let skipReason = "system test: set TANDEM_SYSTEM_TESTS=1, or run deploy/test system"

    /// This process's settings. The first access removes the variables that would lead child processes to the
    /// developer's own cluster, or give them its credentials.
    package static let current: TestEnvironment = {
        let environment = TestEnvironment(ProcessInfo.processInfo.environment)
        for name in ["TANDEM_URL", "TANDEM_JOIN", "TANDEM_VOTER", "TANDEM_WITNESS", "TANDEM_ADVERTISE"] {
            unsetenv(name)
        }
        for name in ["SECRET", "TOKEN", "TOKEN_FILE", "CA", "TLS_CERT", "TLS_KEY", "PROXY", "TEST_URL"] {
            unsetenv("TANDEM_\(name)")
        }
        if environment.ignoresURL {
            print("Ignoring TANDEM_URL, which is not a loopback URL. Set TANDEM_TEST_REMOTE=1 to write to it.")
        }
        return environment
    }()

    package init(_ variables: [String: String]) {
        let urls = (variables["TANDEM_URL"] ?? "").split(separator: ",").map(String.init)
        runsSystemTests = variables["TANDEM_SYSTEM_TESTS"] == "1"
        ignoresURL = variables["TANDEM_TEST_REMOTE"] != "1" && !urls.allSatisfy(Self.isLoopback)
        clusterURLs = ignoresURL ? [] : urls
    }

    package var runsAcceptanceTests: Bool { runsSystemTests || !clusterURLs.isEmpty }

    private static func isLoopback(_ url: String) -> Bool {
        let loopback = #/(https?://)?(localhost|127(\.[0-9]{1,3}){3}|\[::1\])(:[0-9]+)?(/.*)?/#
        return url.lowercased().wholeMatch(of: loopback) != nil
    }
}
