import TandemBroker
import TandemCoding

/// The messages of each recipient, sender and lane, in memory. All lists share one array, in which each message links
/// to its predecessors.
struct MessageLists: Sendable {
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

    private static let bytesPerName: Int = 64
    /// The number of messages whose names are looked up together.
    private static let lookupCount: Int = 512

    private(set) var laneSummaries: [LaneSummary] = []
    private var table = NameTable()
    /// The lists of each name. That of a lane is `received`.
    private var lists: [(received: List, sent: List)] = []
    private var messages: [Message] = []
    /// The items of the last summary, by the places of their recipient and lane.
    private var itemPositions: [Int64: Int] = [:]
    /// Whether the messages were added in ascending order of id. Carried messages may not be.
    private var isAscending = true

    var count: Int { messages.count }
    var names: [ExactText] { table.names }

    /// About how much memory the lists take.
    var byteCount: Int {
        let nameCount = names.count + laneSummaries.count * LaneSummary.itemsMax
        return messages.count * MemoryLayout<Message>.stride + nameCount * Self.bytesPerName
    }

    /// The position of a name in `names`.
    func place(of name: ExactText) -> Int32? { table.place(of: name) }

    /// - Parameter records: their ids ascend. A message has a further record for each `SuccessorList` that it is in.
    mutating func append(_ records: ArraySlice<IndexedMessage>) {
        if let first = records.first, let last = messages.last, first.id <= last.id { isAscending = false }
        for start in stride(from: records.startIndex, to: records.endIndex, by: Self.lookupCount) {
            link(records[start...].prefix(Self.lookupCount))
        }
    }

    private mutating func link(_ records: ArraySlice<IndexedMessage>) {
        let offset = messages.count - records.startIndex
        for index in records.indices {
            messages.append(Message(id: records[index].id, expires: records[index].expiresMilliseconds))
        }
        let sent = records.indices.filter { !records[$0].sender.text.isEmpty }
        for (index, name) in zip(sent, addNames(sent.map { records[$0].sender })) {
            messages[offset + index].sender = lists[Int(name)].sent.append(offset + index, name: name)
        }
        for (index, name) in zip(records.indices, addNames(records.indices.map { records[$0].recipient })) {
            messages[offset + index].recipient = lists[Int(name)].received.append(offset + index, name: name)
        }
        let lanes = records.indices.compactMap { index in records[index].lane.map { (index: index, key: $0) } }
        for ((index, lane), name) in zip(lanes, addNames(lanes.map { $0.key.indexName })) {
            messages[offset + index].lane = lists[Int(name)].received.append(offset + index, name: name)
            summarize(records[index], in: lane, key: Int64(messages[offset + index].recipient.name) << 32 | Int64(name))
        }
    }

    /// Returns the positions of these names in `names`, and gives each new name empty lists.
    mutating func addNames(_ added: [ExactText]) -> [Int32] {
        let places = table.insert(contentsOf: added)
        lists += repeatElement((received: List(), sent: List()), count: table.names.count - lists.count)
        return places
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
        assert(isAscending, "the search needs messages in the order of their ids")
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
                if isWanted(message), ids.last != message.id { ids.append(message.id) }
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
        // A message can be in the list of its sender and in that of its recipient, or in two lists of successors.
        if rarest.alternatives.reduce(0, { $0 + $1.names.count }) > 1 { ids = Array(Set(ids)) }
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

    /// The messages that a name has received or sent, the last added first. Nil if the name is unknown.
    func postings(of name: ExactText, in indexTable: IndexTable) -> (some Sequence<Posting>)? {
        let role: Role = indexTable == .sent ? .sender : .recipient
        return table.place(of: name).map {
            ListIterator(messages: messages, role: role, position: list(of: $0, as: role).newest)
        }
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

    /// Writes the lists of the recipients, which include the lanes, or those of the senders.
    ///
    /// - Parameter destination: the name of the database table.
    func insert(_ table: IndexTable, into destination: String, of database: SQLiteConnection, parties: PartyIDs) throws
    {
        let (positions, ends) = sortedPositions(in: table, order: parties.order)
        var writer = PostingWriter(into: destination, of: database, partners: parties.ids)
        var postings: [Posting] = []
        var start = 0
        for name in parties.order where ends[name] > start {
            postings.removeAll(keepingCapacity: true)
            for index in start..<Int(ends[name]) {
                let message = messages[Int(positions[index])]
                let isLane = message.lane.name == name
                postings.append(message.posting(as: table == .sent ? .sender : isLane ? .lane : .recipient))
            }
            if !isAscending { postings.sort { $0.id < $1.id } }
            try writer.write(postings, of: parties.ids[name])
            start = Int(ends[name])
        }
        try writer.finish()
    }

    /// Groups the positions of the messages by name, with a counting sort. Following the links instead would wait for
    /// one cache miss after another.
    ///
    /// - Returns: the groups in the given order of names, and the index at which each name's group ends.
    private func sortedPositions(in table: IndexTable, order: [Int]) -> (positions: [Int32], ends: [Int32]) {
        let roles: [Role] = table == .sent ? [.sender] : [.recipient, .lane]
        var ends = [Int32](repeating: 0, count: lists.count)
        var total: Int32 = 0
        for name in order {
            ends[name] = total
            total += list(of: Int32(name), as: roles[0]).count
        }
        var positions = [Int32](repeating: 0, count: Int(total))
        for position in messages.indices {
            for role in roles where messages[position][role].isSet {
                let name = Int(messages[position][role].name)
                positions[Int(ends[name])] = Int32(position)
                ends[name] += 1
            }
        }
        return (positions, ends)
    }
}
