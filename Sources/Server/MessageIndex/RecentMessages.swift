import Messaging
import TandemCoding
import TandemRaft

/// The newest messages of the index. They stay in memory until they form a large batch, because SQLite rewrites every
/// page that a batch touches, however small the change.
struct RecentMessages: Sendable {
    /// The lists that a message is in.
    private enum Role {
        case recipient, sender, lane
    }

    /// A message's membership in the list of one name.
    private struct Link: Sendable {
        /// An index into `names`.
        var name: Int32 = -1
        /// The position in `messages` of the list's preceding message.
        var previous: Int32 = -1

        var isSet: Bool { name >= 0 }
    }

    private struct List: Sendable {
        /// A position in `messages`.
        var newest: Int32 = -1
        var count: Int32 = 0

        mutating func append(_ position: Int, name: Int32) -> Link {
            defer { newest = Int32(position) }
            count += 1
            return Link(name: name, previous: newest)
        }
    }

    private struct Message: Sendable {
        var id: UInt64
        var expires: Int64
        var recipient = Link()
        var sender = Link()
        var lane = Link()

        /// The message in one of its lists.
        func posting(as role: Role) -> Posting {
            let partner: Int32 =
                switch role {
                case .recipient: sender.name
                case .sender: recipient.name
                case .lane: -1
                }
            return Posting(id: Int64(bitPattern: id), expires: expires, isPlain: !lane.isSet, partner: partner)
        }

        subscript(role: Role) -> Link {
            switch role {
            case .recipient: recipient
            case .sender: sender
            case .lane: lane
            }
        }
    }

    /// A message must have one of these names in the role that it is listed with.
    private struct Condition {
        var alternatives: [(role: Role, names: Set<Int32>)] = []
        /// At least the number of messages that do.
        var count = 0

        func isMet(by message: Message) -> Bool { alternatives.contains { $0.names.contains(message[$0.role].name) } }
    }

    /// The usual size of a batch.
    private static let countMax: Int = 1 << 16
    /// The memory that a batch may take during a burst.
    private static let burstBytesMax: Int = 40 << 20
    private static let bytesPerName: Int = 64

    /// The last entry in the files.
    let start: IndexPosition
    /// The last indexed entry, including these messages.
    private(set) var position: IndexPosition
    private(set) var laneSummaries: [LaneSummary] = []
    private(set) var blocks = RecentBlocks()
    private var table = NameTable()
    /// The lists of each name. That of a lane is `received`.
    private var lists: [(received: List, sent: List)] = []
    private var messages: [Message] = []
    /// The items of the last summary, by the places of their recipient and lane.
    private var itemPositions: [Int64: Int] = [:]

    init(after start: IndexPosition) {
        self.start = start
        position = start
    }

    var count: Int { messages.count + blocks.sliceCount }
    var names: [ExactText] { table.names }

    /// Whether the messages must be written before any more are added.
    ///
    /// A write costs about one row for each of its names. So a burst collects as much as the shard has space for.
    ///
    /// - Parameter capacity: the number of entries at which a shard is full.
    func isFull(for shard: IndexShard?, of capacity: Int, isBurst: Bool) -> Bool {
        guard count >= min(Self.countMax, capacity) else { return false }
        guard isBurst, let shard, blocks.sliceCount < Self.countMax else { return true }
        let used = shard.start.distance(to: start.index)
        let space = used < capacity ? capacity - used : capacity
        let nameCount = names.count + laneSummaries.count * LaneSummary.itemsMax
        let bytes = messages.count * MemoryLayout<Message>.stride + nameCount * Self.bytesPerName
        return count >= space || bytes >= Self.burstBytesMax
    }

    /// Adds messages in order, skipping those that are already indexed.
    mutating func append(_ records: [IndexedMessage], blocks: [IndexedBlock] = [], through end: IndexPosition) {
        for block in blocks where block.index > position.index.rawValue { self.blocks.append(block) }
        for record in records where record.id > position.index.rawValue {
            var message = Message(id: record.id, expires: record.expiresMilliseconds)
            if !record.sender.text.isEmpty { message.sender = link(record.sender, as: .sender) }
            message.recipient = link(record.recipient, as: .recipient)
            if let lane = record.lane {
                message.lane = link(lane.indexName, as: .lane)
                summarize(record, in: lane, key: Int64(message.recipient.name) << 32 | Int64(message.lane.name))
            }
            messages.append(message)
        }
        position = end
    }

    /// Adds the next message to the list of a name.
    private mutating func link(_ name: ExactText, as role: Role) -> Link {
        let place = table.insert(name)
        let next = messages.count
        if Int(place) == lists.count { lists.append((List(), List())) }
        if role == .sender { return lists[Int(place)].sent.append(next, name: place) }
        return lists[Int(place)].received.append(next, name: place)
    }

    private mutating func summarize(_ record: IndexedMessage, in lane: LaneKey, key: Int64) {
        let isFull = itemPositions.count == LaneSummary.itemsMax && itemPositions[key] == nil
        if laneSummaries.isEmpty || isFull {
            laneSummaries.append(LaneSummary())
            itemPositions.removeAll(keepingCapacity: true)
        }
        let current = laneSummaries.count - 1
        laneSummaries[current].last = record.id
        if let known = itemPositions[key] {
            laneSummaries[current].items[known].last = record.id
        } else {
            itemPositions[key] = laneSummaries[current].items.count
            let item = LaneSummary.Item(recipient: record.recipient, lane: lane, first: record.id, last: record.id)
            laneSummaries[current].items.append(item)
        }
    }

    func ids(_ query: IndexQuery) -> [UInt64] {
        let range = countOfMessages(through: query.after)..<countOfMessages(through: query.through)
        guard !range.isEmpty else { return [] }
        var conditions = query.nameConditions.map(condition)
        if let lane = query.laneName {
            var condition = Condition()
            add([lane], as: .lane, to: &condition)
            conditions.append(condition)
        }
        let onlyPlain = query.onlyPlain
        func isWanted(_ message: Message) -> Bool {
            guard message.expires > query.now, !(onlyPlain && message.lane.isSet) else { return false }
            guard query.recipients != nil || message.sender.isSet else { return false }
            return conditions.allSatisfy { $0.isMet(by: message) } && !query.isDeleted(message.id)
        }
        var ids: [UInt64] = []
        // Lists lead only backwards, so scan the range instead if matches are frequent in it.
        guard let rarest = conditions.min(by: { $0.count < $1.count }), rarest.count < range.count / 8 else {
            for step in 0..<range.count {
                let message = messages[
                    query.newestFirst ? range.upperBound - 1 - step : range.lowerBound + step
                ]
                if isWanted(message) { ids.append(message.id) }
                if ids.count == query.limit { break }
            }
            return ids
        }
        for (role, names) in rarest.alternatives {
            for name in names {
                let earlier = ids.count
                var next = Int(list(of: name, as: role).newest)
                while next >= range.lowerBound, !query.newestFirst || ids.count - earlier < query.limit {
                    if next < range.upperBound, isWanted(messages[next]) { ids.append(messages[next].id) }
                    next = Int(messages[next][role].previous)
                }
            }
        }
        // A message can be in the list of its sender and in that of its recipient.
        if rarest.alternatives.count > 1 { ids = Array(Set(ids)) }
        if query.newestFirst { ids.sort(by: >) } else { ids.sort() }
        return ids.count > query.limit ? Array(ids.prefix(query.limit)) : ids
    }

    private func list(of name: Int32, as role: Role) -> List {
        role == .sender ? lists[Int(name)].sent : lists[Int(name)].received
    }

    private func condition(_ lists: [NameList]) -> Condition {
        var condition = Condition()
        add(lists.lazy.filter { $0.table == .received }.map(\.name), as: .recipient, to: &condition)
        add(lists.lazy.filter { $0.table == .sent }.map(\.name), as: .sender, to: &condition)
        return condition
    }

    private func add(_ names: some Sequence<ExactText>, as role: Role, to condition: inout Condition) {
        let places = Set(names.compactMap { table.place(of: $0) })
        guard !places.isEmpty else { return }
        condition.alternatives.append((role, places))
        condition.count += places.reduce(0) { $0 + Int(list(of: $1, as: role).count) }
    }

    private func countOfMessages(through id: UInt64) -> Int {
        partitionPoint(messages.count) { messages[$0].id > id }
    }

    func findConversations(_ search: inout ConversationSearch) {
        for source in search.sources {
            guard let name = table.place(of: source.name) else { continue }
            let role: Role = source.table == .sent ? .sender : .recipient
            let postings = ListIterator(messages: messages, role: role, position: list(of: name, as: role).newest)
            search.add(postings, of: source, partners: names)
        }
        blocks.messages.findConversations(&search)
    }

    /// The messages of one list, newest first.
    private struct ListIterator: Sequence, IteratorProtocol {
        let messages: [Message]
        let role: Role
        var position: Int32

        mutating func next() -> Posting? {
            guard position >= 0 else { return nil }
            let message = messages[Int(position)]
            position = message[role].previous
            return message.posting(as: role)
        }
    }

    /// Writes a table's lists. That of recipients also has the lanes.
    ///
    /// - Parameter parties: the database id for each element of `names`.
    func insert(into table: IndexTable, of database: SQLiteConnection, parties: [Int64]) throws {
        var writer = try PostingWriter(into: table.rawValue, of: database, partners: parties)
        var postings: [Posting] = []
        // In the order of the keys, so that SQLite visits each page once.
        for name in parties.indices.sorted(by: { parties[$0] < parties[$1] }) {
            let newest = table == .sent ? lists[name].sent.newest : lists[name].received.newest
            guard newest >= 0 else { continue }
            let isLane = messages[Int(newest)].lane.name == name
            let role: Role = table == .sent ? .sender : isLane ? .lane : .recipient
            postings.removeAll(keepingCapacity: true)
            postings += ListIterator(messages: messages, role: role, position: newest)
            postings.reverse()
            try writer.write(postings, of: parties[name])
        }
    }
}
