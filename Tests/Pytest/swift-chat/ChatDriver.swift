import Foundation
import FoundationNetworking
import TandemURLSession

/// `chat URL...` runs Alice's `ChatModel` over URLSession. It performs one action for each input line, and keeps what
/// the model shows in `screen.json`. Her token is in the file `token`. Each file `fail-N` makes one fetch fail.
@main
enum ChatDriver {
    private struct Screen: Encodable {
        let isOnline: Bool
        let visible: String?
        let messages: [String]
        let unsent: Int
        let unread: [String: Int]
    }

    private enum Action: Decodable {
        case open(name: String?)
        case send(text: String)
        case retract(text: String)
    }

    private struct TokenUnavailable: Error {}

    private static let room = "room:general"

    @MainActor static func main() async throws {
        var configuration = TandemClient.Configuration()
        configuration.tokenProvider = TokenProvider(token)
        let urls = Array(CommandLine.arguments.dropFirst())
        let client = TandemClient(urls: urls, configuration: configuration, session: .default)
        let model = try ChatModel(client: client, user: "user:alice", outboxFile: URL(filePath: "outbox.json"))
        let (lines, input) = AsyncStream.makeStream(of: String.self)
        Thread.detachNewThread {
            while let line = readLine() { input.yield(line) }
        }
        try await withThrowingTaskGroup { group in
            group.addTask { try await model.run(rooms: [room]) }
            group.addTask { for await line in lines { try await perform(line, on: model) } }
            group.addTask { try await show(model) }
            try await group.next()
            group.cancelAll()
        }
    }

    @MainActor private static func perform(_ line: String, on model: ChatModel) async throws {
        let visible = model.visibleConversation ?? ""
        switch try JSONDecoder().decode(Action.self, from: Data(line.utf8)) {
        case .open(let name):
            model.visibleConversation = name
            if let name { try await model.loadOlder(in: name) }
        case .send(let text): try model.send(text, to: visible)
        case .retract(let text):
            for message in model.texts(in: visible) where message.content == text { try await model.retract(message) }
        }
    }

    @MainActor private static func show(_ model: ChatModel) async throws {
        while true {
            let unread = model.conversations.filter { $0.unread > 0 }.map { ($0.name, $0.unread) }
            let screen = Screen(
                isOnline: model.isOnline,
                visible: model.visibleConversation,
                messages: model.texts(in: model.visibleConversation ?? "").map(\.content),
                unsent: model.outbox.count,
                unread: Dictionary(uniqueKeysWithValues: unread)
            )
            try JSONEncoder().encode(screen).write(to: URL(filePath: "screen.json"), options: .atomic)
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    @Sendable private static func token() throws -> String {
        let files = try FileManager.default.contentsOfDirectory(atPath: ".")
        guard let failure = files.first(where: { $0.hasPrefix("fail-") }) else {
            return try String(contentsOfFile: "token", encoding: .utf8)
        }
        try FileManager.default.removeItem(atPath: failure)
        throw TokenUnavailable()
    }
}
