// Sends and follows messages with TandemClient:
//   messages-example send alice bob "hello"
//   messages-example follow bob last-id.txt   prints new messages; resumes after the id saved in last-id.txt
// TANDEM_URL is a comma-separated list of node URLs. A secured cluster needs https URLs, TANDEM_TOKEN and TANDEM_CA.
import Foundation
import TandemClient

@main
enum Messages {
    static func main() async throws {
        do {
            try await run(environment: ProcessInfo.processInfo.environment)
        } catch {
            try FileHandle.standardError.write(contentsOf: Data("\(error)\n".utf8))
            exit(1)
        }
    }

    static func run(environment: [String: String]) async throws {
        var configuration = TandemClient.Configuration()
        configuration.token = environment["TANDEM_TOKEN"]
        configuration.authoritiesFile = environment["TANDEM_CA"]
        let nodes = environment["TANDEM_URL"] ?? "http://127.0.0.1:12345,http://127.0.0.1:12346"
        let client = TandemClient(urls: nodes.split(separator: ",").map(String.init), configuration: configuration)
        defer { client.close() }
        let words = Array(CommandLine.arguments.dropFirst())
        if words.first == "send", words.count == 4 {
            // Without an answer the client sends again, and the message is stored once.
            let message = try await client.send(from: words[1], to: words[2], content: words[3])
            print(message.id)
        } else if words.first == "follow", words.count == 3 {
            let place = URL(fileURLWithPath: words[2])
            let last = (try? String(contentsOf: place, encoding: .utf8)).flatMap(UInt64.init) ?? 0
            for try await message in client.follow(recipient: words[1], after: last) {
                let line = try JSONEncoder().encode(message) + Data("\n".utf8)
                try FileHandle.standardOutput.write(contentsOf: line)
                try Data("\(message.id)".utf8).write(to: place, options: .atomic)
            }
        } else {
            print("Usage: messages-example send SENDER RECIPIENT TEXT | follow RECIPIENT FILE")
        }
    }
}
