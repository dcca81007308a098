import Foundation
import TandemClient

/// The Swift worker for Tests/Pytest/clients/scenarios.yaml, which describes what it does. If `CREATE_FOR`
/// lists recipients, it first creates its queue for them.
enum ScenarioWorker {
    private struct Script: Decodable {
        let name: String
        let `do`: [String]
        let value: String?
    }

    private struct Echo: Decodable {
        let number: UInt64
    }

    private struct Broken: Error {
        let text: String
    }

    static func run(queue: String, concurrency: Int, grace: Double) async {
        let environment = ProcessInfo.processInfo.environment
        let urls = environment["TANDEM_URL"]?.split(separator: ",").map(String.init) ?? []
        var configuration = TandemClient.Configuration()
        configuration.token = environment["TANDEM_TOKEN"]
        configuration.authoritiesFile = environment["TANDEM_CA"]
        let client = TandemClient(urls: urls, configuration: configuration)
        let consumer = client.consumer(queue)
        let options = TandemConsumer.WorkOptions(concurrency: concurrency, gracePeriod: .seconds(grace))
        let recipients = ProcessInfo.processInfo.environment["CREATE_FOR"]?.split(separator: ",").map(String.init)
        let worker = Task {
            if let recipients {
                try await client.createQueue(queue) {
                    $0.recipients = recipients
                    $0.removeHandled = .seconds(86_400)
                }
            }
            try await consumer.workAndSend(options) { try await handle($0, of: queue) }
        }
        do {
            try await worker.valueCancellingOnTermination()
        } catch {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            exit(1)
        }
    }

    private static func handle(_ delivery: TandemConsumer.Delivery, of queue: String) async throws -> [OutgoingMessage]
    {
        let message = delivery.message
        let script: Script = try message.decodeContent()
        say("start \(script.name) \(delivery.attempt)")
        switch script.do[min(delivery.attempt, script.do.count) - 1] {
        case "raise": throw Broken(text: "broken \(script.name)")
        case "fail": throw TandemConsumer.Failure("hopeless \(script.name)", dead: true)
        case "retry": throw TandemConsumer.Failure("later \(script.name)", delay: .milliseconds(200))
        case "hold": try await hold(script.name)
        case "quit": try? await hold(script.name)
        case "hang": await withUnsafeContinuation { (_: UnsafeContinuation<Void, Never>) in }
        case "block": await blockEveryThread()
        case "crash": kill(getpid(), SIGKILL)
        case "odd": throw CancellationError()
        case "echo": say("number \(try message.decodeContent(as: Echo.self).number)")
        default: break
        }
        guard message.attributes["tandem-result"] != nil else { return [] }
        let recipient = "\(queue).results.\(message.scheduled ?? message.id)"
        var result = try OutgoingMessage(sender: queue, recipient: recipient, json: ["value": script.value])
        result.expires = .after(.seconds(86_400))
        return [result]
    }

    private static func hold(_ name: String) async throws {
        do {
            while !FileManager.default.fileExists(atPath: name) { try await Task.sleep(for: .milliseconds(20)) }
        } catch {
            say("cancelled \(name)")
            throw error
        }
    }

    private static func blockEveryThread() async {
        await withTaskGroup(of: Void.self) { group in
            // The pool slowly adds threads while others are blocked.
            for _ in 0..<1000 { group.addTask { _ = sleep(600) } }
        }
    }
}
