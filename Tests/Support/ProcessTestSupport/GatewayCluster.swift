package import Foundation
import TandemTesting

/// Two `tandem-gateway` processes on three NATS servers.
package final class GatewayCluster: Sendable {
    package let directory: URL
    package let urls: [String]
    private let reservation: PortReservation
    /// The gateways come first.
    private let processes: [NodeProcess]

    package static let skipReason = "tandem-gateway is not built: run deploy/test gateway"
    package static var isBuilt: Bool {
        get throws { FileManager.default.isExecutableFile(atPath: try TandemBinary.locate() + "-gateway") }
    }

    package init(flags: [String] = []) async throws {
        directory = FileManager.default.temporaryDirectory.appendingPathComponent("tandem-gateways-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        reservation = try PortReservation(count: 8)
        let addresses = reservation.ports.map { "127.0.0.1:\($0)" }
        urls = addresses[..<2].map { "http://\($0)" }
        let (servers, routes) = (addresses[2..<5], addresses[5...])
        let program = try TandemBinary.locate() + "-gateway"
        var commands = addresses[..<2].map { address in
            // On a busy machine, NATS takes long to elect leaders.
            [program, "--listen", address, "--nats", servers.joined(separator: ",")]
                + ["--partitions", "4", "--server-size", "100GiB", "--hold", "20s"] + flags
        }
        for (number, (server, route)) in zip(servers, routes).enumerated() {
            let settings = """
                server_name: nats-\(number), listen: "\(server)", max_payload: 8MB
                jetstream { store_dir: "\(directory.path)/nats-\(number)" }
                cluster { name: test, listen: "\(route)", routes: \(routes.map { "nats://\($0)" }) }
                """
            let file = directory.appendingPathComponent("nats-\(number).conf")
            try Data(settings.utf8).write(to: file)
            // Debian installs NATS outside the PATH of ordinary users.
            let path = "PATH=\(ProcessInfo.processInfo.environment["PATH"] ?? ""):/usr/sbin"
            // One thread for each server leaves the processors to the gateways and the tests.
            commands.append(["env", "GOMAXPROCS=1", path, "nats-server", "-c", file.path])
        }
        processes = try await commands.enumerated().asyncMap { [directory] number, command in
            try await NodeProcess.start(command, log: "\(directory.path)/\(number).log")
        }
        let deadline = ContinuousClock.now + .seconds(90)
        while try !urls.indices.allSatisfy({ try log(of: $0).contains("tandem: ready") }) {
            guard ContinuousClock.now < deadline, processes.allSatisfy({ $0.ended == nil }) else {
                stop(printingLogs: true)
                throw RawConnection.Failure(description: "the gateways did not become ready; their logs are above")
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    package func killFirstGateway() { processes[0].send(SIGKILL) }

    package func stop(printingLogs: Bool = false) {
        for (number, process) in processes.enumerated() {
            process.send(SIGKILL)
            if printingLogs { print((try? log(of: number)) ?? "no log") }
        }
        try? FileManager.default.removeItem(at: directory)
    }

    private func log(of number: Int) throws -> String {
        try String(contentsOf: directory.appendingPathComponent("\(number).log"), encoding: .utf8)
    }
}
