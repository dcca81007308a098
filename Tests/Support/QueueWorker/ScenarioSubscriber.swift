import Foundation
import TandemClient

/// The Swift subscriber for Tests/Pytest/clients/subscriptions.yaml, which describes what it does.
enum ScenarioSubscriber {
    private struct TokenUnavailable: Error {}

    private static let tokenFile = "token"

    /// - Parameter words: the recipient, an id or `latest`, the timeout, and optionally the keep-alive interval.
    static func run(_ words: [String]) async throws {
        let urls = ProcessInfo.processInfo.environment["TANDEM_URL"]?.split(separator: ",").map(String.init) ?? []
        let seconds = words.dropFirst(2).compactMap { Double($0) }
        var configuration = TandemClient.Configuration()
        configuration.timeout = .seconds(seconds[0])
        if seconds.count > 1 { configuration.keepAlive = .seconds(seconds[1]) }
        if FileManager.default.fileExists(atPath: tokenFile) { configuration.tokenProvider = TokenProvider(token) }
        let events = TandemClient(urls: urls, configuration: configuration)
            .subscribe(
                matching: ReadFilter(recipients: [words[0]]),
                from: UInt64(words[1]).map { .after($0) } ?? .latest
            )
        let subscriber = Task { for try await event in events { say(line(for: event)) } }
        do {
            try await subscriber.valueCancellingOnTermination()
            say("cancelled")
        } catch let error as TandemError {
            FileHandle.standardError.write(Data("\(error)\n".utf8))
            say("rejected \(error.problem?.name ?? "-")")
            exit(1)
        }
    }

    @Sendable private static func token() throws -> String {
        let text = try String(contentsOfFile: tokenFile, encoding: .utf8)
            .trimmingCharacters(in: .whitespacesAndNewlines)
        guard text == "fail" else { return text }
        say("token failed")
        throw TokenUnavailable()
    }

    private static func line(for event: TandemClient.SubscriptionEvent) -> String {
        switch event {
        case .message(let message): "message \(message.content)"
        case .gap(let id): "gap \(id)"
        case .online: "online"
        case .offline: "offline"
        }
    }
}
