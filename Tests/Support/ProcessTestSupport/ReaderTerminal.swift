package import Foundation
import TandemClient
package import TandemTesting

/// The terminal of somebody who follows the manual: a cluster in the state that `deploy/run` creates, and `tandem` on
/// the `PATH`.
package struct ReaderTerminal: Sendable {
    package struct Result: Sendable {
        /// Has the manual's ports.
        package var output: String
        package var errors: String
        /// Of the last command of a pipeline that failed.
        package var exitStatus: Int32
        /// The status of each response that curl reported.
        package var httpStatuses: [String]
    }

    package let cluster: ThrowawayCluster

    package static let repository: URL = URL(fileURLWithPath: #filePath + "/../../../..").standardized

    /// Starts the cluster with the program that `TandemBinary` finds. The caller stops it.
    package static func open() async throws -> ReaderTerminal {
        // On a busy machine, the default election timeout could elect a different primary than documented.
        let terminal = ReaderTerminal(cluster: try await .start(nodes: 3, flags: TestEnvironment.steady))
        do {
            try await terminal.prepare()
        } catch {
            await terminal.cluster.stop(printingLogs: true)
            throw error
        }
        return terminal
    }

    private func prepare() async throws {
        _ = try await cluster.client().send(from: "alice", to: "bob", content: "hello")
        let data = cluster.directory.appendingPathComponent("data")
        try FileManager.default.createDirectory(at: data, withIntermediateDirectories: true)
        for node in cluster.nodes {
            guard let id = cluster.processID(of: node) else { throw CocoaError(.executableLoad) }
            try Data("\(id)\n".utf8).write(to: data.appendingPathComponent("\(node).pid"))
        }
        let command = cluster.directory.appendingPathComponent("tandem").path
        try FileManager.default.createSymbolicLink(atPath: command, withDestinationPath: try TandemBinary.locate())
        let settings = #"write-out = "%{stderr}\nHTTP status %{http_code}\n""#
        try Data(settings.utf8).write(to: cluster.directory.appendingPathComponent(".curlrc"))
    }

    /// Runs a line that has the manual's ports.
    package func run(_ line: String) throws -> Result {
        let ports = zip([":12345", ":12346", ":12347"], cluster.urls.map { ":" + $0.split(separator: ":")[2] })
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/usr/bin/timeout")
        process.arguments = [
            "60", "bash", "-o", "pipefail", "-c", ports.reduce(line) { $0.replacing($1.0, with: $1.1) },
        ]
        process.currentDirectoryURL = cluster.directory
        process.environment = [
            "PATH": "\(cluster.directory.path):/usr/bin:/bin", "CURL_HOME": cluster.directory.path,
            "TANDEM_URL": cluster.urls.prefix(2).joined(separator: ","),
        ]
        let (output, errors) = (Pipe(), Pipe())
        (process.standardOutput, process.standardError) = (output, errors)
        try process.run()
        // The outputs are short, so neither pipe fills up while the other is read.
        let texts = [output, errors].map {
            String(decoding: $0.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        }
        process.waitUntilExit()
        return Result(
            output: ports.reduce(texts[0]) { $0.replacing($1.1, with: $1.0) },
            errors: texts[1],
            exitStatus: process.terminationStatus,
            httpStatuses: texts[1].matches(of: /(?m)^HTTP status (\d+)$/).map { String($0.1) }
        )
    }
}
