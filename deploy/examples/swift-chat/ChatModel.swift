import Foundation
import Observation
import TandemClient

/// The state of a chat app, for SwiftUI. See docs/use/chat.md.
@MainActor @Observable
final class ChatModel {
    /// A message that the cluster has not confirmed yet.
    struct Draft: Codable, Identifiable {
        /// Also the idempotency key, so that a retry after a relaunch stores no duplicate.
        let id: UUID
        let recipient: String
        let text: String
        /// Why the cluster has refused the message.
        var refusal: String?
    }

    /// The list with its unread counts. The conversation with the latest text comes first.
    private(set) var conversations: [ConversationSummary] = []
    private(set) var hasMoreConversations = false
    private(set) var outbox: [Draft] = []
    private(set) var isOnline = false
    /// Why the model is offline, once that is known.
    private(set) var outage: TandemError?
    /// The name of the conversation on the screen. The model marks its texts as read.
    var visibleConversation: String? { didSet { wakeList?.yield() } }

    private static let textsPerPage = 30

    private let client: TandemClient
    private let user: String
    private let markerPrefix: String
    private let outboxFile: URL
    private var transcripts: [String: Transcript] = [:]
    private var listPages = 1
    private var wakeSender: AsyncStream<Void>.Continuation?
    private var wakeList: AsyncStream<Void>.Continuation?
    /// Counts the calls of `run`, so that a late result of an earlier one is ignored.
    private var runs = 0

    init(client: TandemClient, user: String, outboxFile: URL) throws {
        self.client = client
        self.user = user
        self.outboxFile = outboxFile
        markerPrefix = "seen:\(user.trimmingPrefix("user:")):"
        if FileManager.default.fileExists(atPath: outboxFile.path) {
            outbox = try JSONDecoder().decode([Draft].self, from: Data(contentsOf: outboxFile))
        }
    }

    /// Receives and sends until the task is cancelled. It throws if the cluster rejects the user, as after a logout.
    func run(rooms: [String]) async throws {
        let sends = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let refreshes = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        wakeSender = sends.continuation
        wakeList = refreshes.continuation
        transcripts = [:]
        isOnline = false
        runs += 1
        let run = runs
        defer { if run == runs { isOnline = false } }
        try await withThrowingTaskGroup { group in
            group.addTask { try await self.receive(rooms: rooms) }
            group.addTask { for await _ in sends.stream { try await self.sendOutbox() } }
            group.addTask { for await _ in refreshes.stream { try await self.refreshList(rooms: rooms) } }
            try await group.next()
            group.cancelAll()
        }
    }

    // MARK: Texts

    /// The loaded texts of a conversation, oldest first.
    func texts(in name: String) -> [Message] { transcripts[name]?.texts ?? [] }

    /// Adds a page of history. Before the subscription is online, a message could fall between the two.
    func loadOlder(in name: String) async throws {
        let filter = name.hasPrefix("room:") ? ReadFilter(recipients: [name]) : ReadFilter(participants: [user, name])
        let wanted = texts(in: name).count + Self.textsPerPage
        let run = runs
        // A page also has signals and retractions.
        while isOnline, texts(in: name).count < wanted {
            let page = try await client.messages(
                matching: filter,
                limit: Self.textsPerPage,
                order: .descending,
                before: transcripts[name]?.before
            )
            guard run == runs else { return }
            for message in page.messages { transcripts[name, default: Transcript()].add(message) }
            guard page.hasMore else { return }
            transcripts[name, default: Transcript()].before = page.next
        }
    }

    /// Withdraws one of the user's texts. If it throws, call it again.
    func retract(_ text: Message) async throws {
        // The deletion takes the text out of the list and the history, and the message off the screens that show it.
        try await client.deleteMessage(id: text.id)
        try handle(await client.send(from: user, to: text.recipient, value: Retraction(retract: text.id)))
    }

    private func receive(rooms: [String]) async throws {
        // If the app starts offline, the subscription retries and reports the cause. The list then follows `online`.
        let position = try? await loadList(rooms: rooms)
        let filter = ReadFilter(participant: user, recipients: rooms)
        for try await event in client.subscribe(matching: filter, from: position.map { .after($0) } ?? .latest) {
            guard !Task.isCancelled else { return }
            switch event {
            case .message(let message): try handle(message)
            case .gap(let id):
                for name in transcripts.keys { transcripts[name]?.rewind(to: id) }
                wakeList?.yield()
            case .offline(let cause):
                isOnline = false
                outage = cause
            case .online:
                isOnline = true
                outage = nil
                wakeSender?.yield()
                wakeList?.yield()
            }
        }
    }

    private func handle(_ message: Message) throws {
        let name = message.recipient == user ? message.sender : message.recipient
        if name.hasPrefix(markerPrefix) { wakeList?.yield() }
        guard name.hasPrefix("user:") || name.hasPrefix("room:") else { return }
        if transcripts[name, default: Transcript()].add(message) { wakeList?.yield() }
        // A text can arrive before the response to its send, and must not appear twice.
        let draft = outbox.first { $0.id.uuidString == message.attributes["key"] }
        if let draft, message.sender == user { try discard(draft) }
    }

    // MARK: The list

    /// The text to show in the list. Nil if it has been retracted since the list was loaded.
    func preview(of conversation: ConversationSummary) -> String? {
        transcripts[conversation.name, default: Transcript()].shows(conversation.latest)
            ? conversation.latest.content : nil
    }

    func loadMoreConversations() {
        listPages += 1
        wakeList?.yield()
    }

    /// Only the cluster counts unread texts, so that all of a user's devices agree.
    private func refreshList(rooms: [String]) async throws {
        guard isOnline else { return }
        do {
            try await loadList(rooms: rooms)
            if let read = conversations.first(where: { $0.name == visibleConversation && $0.unread > 0 }) {
                let recipient = markerPrefix + read.name.trimmingPrefix("user:")
                try await client.send(from: user, to: recipient, value: read.latest.id)
            }
        } catch {
            if error.isRefusal { throw error }
            wakeList?.yield()
        }
        // A burst of texts shares the next load.
        try? await Task.sleep(for: .milliseconds(500))
    }

    /// Returns the list's position.
    @discardableResult
    private func loadList(rooms: [String]) async throws(TandemError) -> UInt64 {
        let run = runs
        let first = try await listPage(rooms: rooms, before: nil)
        var pages = [first]
        while pages.count < listPages, let next = pages.last?.next {
            pages.append(try await listPage(rooms: rooms, before: next))
        }
        guard run == runs else { return first.position }
        conversations = pages.flatMap(\.conversations)
        hasMoreConversations = pages.last?.next != nil
        // No event reports a deletion or an expiry, but a text that is newer than the list's latest one is gone.
        for name in transcripts.keys {
            let latest = first.conversations.first { $0.name == name }?.latest.id
            transcripts[name]?.removeTexts(after: latest ?? first.next ?? 0, through: first.position)
        }
        return first.position
    }

    private func listPage(rooms: [String], before: UInt64?) async throws(TandemError) -> ConversationPage {
        try await client.conversations(
            matching: ReadFilter(participant: user, recipients: rooms, match: ["kind": ["text"]]),
            partnerPrefix: "user:",
            markerPrefix: markerPrefix,
            before: before
        )
    }

    // MARK: The outbox

    /// Returns once the message is in the outbox's file. Ignores a blank text.
    func send(_ text: String, to recipient: String) throws {
        guard !text.allSatisfy(\.isWhitespace) else { return }
        try save(outbox + [Draft(id: UUID(), recipient: recipient, text: text)])
        wakeSender?.yield()
    }

    func discard(_ draft: Draft) throws { try save(outbox.filter { $0.id != draft.id }) }

    /// Sends one draft at a time, which keeps their order. The subscription then delivers each.
    private func sendOutbox() async throws {
        while isOnline, var draft = outbox.first(where: { $0.refusal == nil }) {
            do {
                var message = OutgoingMessage(sender: user, recipient: draft.recipient, content: draft.text)
                message.attributes = ["kind": "text", "key": draft.id.uuidString]
                try await client.send(message, idempotencyKey: draft.id.uuidString)
                try discard(draft)
            } catch let error as TandemError where error.isRefusal {
                draft.refusal = error.message
                try save(outbox.map { $0.id == draft.id ? draft : $0 })
            } catch is TandemError {
                guard (try? await Task.sleep(for: .seconds(1))) != nil else { return }
            }
        }
    }

    private func save(_ drafts: [Draft]) throws {
        try JSONEncoder().encode(drafts).write(to: outboxFile, options: .atomic)
        outbox = drafts
    }
}

extension TandemError {
    /// Whether the cluster has refused this call, so that retries would only delay the later ones.
    fileprivate var isRefusal: Bool {
        guard let problem else { return false }
        return (code == .rejected && problem.status != 401) || problem.name == "recipient-full"
    }
}
