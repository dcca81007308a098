import Foundation
import TandemClient

/// The Swift caller for Tests/Pytest/callers.py, which describes what it does.
enum SingleCall {
    private struct Ping: TandemJob {}

    static func run(_ operation: String, name: String, timeout: Double) async {
        let environment = ProcessInfo.processInfo.environment
        var configuration = TandemClient.Configuration()
        configuration.timeout = .seconds(timeout)
        configuration.token = environment["TANDEM_TOKEN"]
        configuration.authoritiesFile = environment["TANDEM_CA"]
        let list = environment["TANDEM_URL"] ?? ""
        // A password may contain a comma.
        let urls = list.contains("@") ? [list] : list.components(separatedBy: ",")
        let client = TandemClient(urls: urls, configuration: configuration)
        do throws(TandemError) {
            switch operation {
            case "send": _ = try await client.send(from: "alice", to: name, content: "hello")
            case "read": _ = try await client.messages(recipient: name)
            case "enqueue": _ = try await client.consumer(name).enqueue(Ping(), sender: environment["SENDER"])
            case "result":
                guard let id = environment["JOB"].flatMap({ UInt64($0) }) else { preconditionFailure("JOB is no id") }
                try await TandemJobHandle<Ping>(id: id, queue: client.consumer(name)).result(timeout: .seconds(timeout))
            case "cancel":
                let isCancelled = try await cancel(environment["JOB"].flatMap { UInt64($0) }, in: client.consumer(name))
                FileHandle.standardError.write(Data("\(isCancelled)\n".utf8))
            default: _ = try await client.consumer(name).status()
            }
        } catch {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            exit(1)
        }
    }

    private static func cancel(_ id: UInt64?, in queue: TandemConsumer) async throws(TandemError) -> Bool {
        guard let id else { return try await queue.enqueue(Ping()).cancel() }
        return try await TandemJobHandle<Ping>(id: id, queue: queue).cancel()
    }
}
