import Messaging
import Raft

/// The newest messages of the index, which are in memory until there are enough for a large batch: SQLite writes every
/// page that a batch touches, however little of it is new.
struct RecentMessages: Sendable {
    private struct Message: Sendable {
        var id: UInt64
        var expires: Int64
        /// Places in `names`.
        var (sender, recipient): (Int32, Int32)

        var posting: Posting { Posting(id: Int64(bitPattern: id), expires: expires) }
    }

    /// How far the files have come.
    let start: IndexPosition
    /// How far the index has come with these.
    private(set) var position: IndexPosition
    private var table = NameTable()
    private var messages: [Message] = []

    init(after start: IndexPosition) {
        self.start = start
        position = start
    }

    var count: Int { messages.count }
    var names: [ExactText] { table.names }

    /// Adds messages in order. Those that the index has already are left out.
    mutating func append(_ records: [IndexedMessage], through end: IndexPosition) {
        for record in records where record.id > position.index.rawValue {
            let (sender, recipient) = (table.insert(record.sender), table.insert(record.recipient))
            let expires = record.expires.map { Int64(clamping: $0.millisecondsSinceEpoch) } ?? Posting.never
            messages.append(Message(id: record.id, expires: expires, sender: sender, recipient: recipient))
        }
        position = end
    }

    func ids(_ query: IndexQuery) -> [UInt64] {
        let (sender, recipient) = (
            query.sender.map { table.place(of: ExactText($0)) }, query.recipient.map { table.place(of: ExactText($0)) }
        )
        // A name that none of these messages has.
        guard sender != .some(nil), recipient != .some(nil) else { return [] }
        func isWanted(_ message: Message) -> Bool {
            message.id > query.after && message.id <= query.through && message.expires > query.now
                && (sender == nil || message.sender == sender) && (recipient == nil || message.recipient == recipient)
                && !query.isDeleted(message.id)
        }
        return query.newestFirst
            ? Array(messages.reversed().lazy.filter(isWanted).prefix(query.limit).map(\.id))
            : Array(messages.lazy.filter(isWanted).prefix(query.limit).map(\.id))
    }

    /// Each message with the number of its recipient.
    ///
    /// - Parameter parties: a number for each of `names`.
    func postings(ofRecipients parties: [Int64]) -> [(party: Int64, posting: Posting)] {
        messages.map { (parties[Int($0.recipient)], $0.posting) }
    }

    /// Each message with the number of its sender.
    func postings(ofSenders parties: [Int64]) -> [(party: Int64, posting: Posting)] {
        messages.map { (parties[Int($0.sender)], $0.posting) }
    }
}
