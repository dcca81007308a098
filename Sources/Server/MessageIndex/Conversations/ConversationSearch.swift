package import TandemBroker

/// Collects the ids of the newest messages in each conversation of a participant, in one pass over its lists.
///
/// The result may include messages that compaction has removed. Once a conversation has enough ids, the search skips
/// its rows by their `PartnerColumn`, so a long conversation costs one step for each row and not for each message.
package struct ConversationSearch: Sendable {
    /// The ids that were found for one partner or room.
    package struct Candidate: Sendable {
        package let name: ExactText
        /// The messages from the partner to the participant, or all messages to the room.
        package let incoming: NewestIDs
        /// The participant's messages to the partner.
        package let outgoing: NewestIDs
        package let markers: NewestIDs

        /// No message of the conversation has a greater id.
        package var newest: UInt64 { max(incoming.ids.first ?? 0, outgoing.ids.first ?? 0) }
    }

    private enum Key: Hashable {
        case incoming(ExactText)
        case outgoing(ExactText)
        /// By the recipient of the markers.
        case markers(ExactText)
    }

    private let participant: ExactText
    private let rooms: Set<ExactText>
    private let partnerPrefix: ExactText
    private let markerPrefix: ExactText?
    private let through: UInt64
    /// In milliseconds since 1970.
    private let now: Int64
    /// The messages up to this id were carried or removed.
    package var floor: UInt64 = 0
    package var isDeleted: @Sendable (UInt64) -> Bool = { _ in false }
    /// The position of each list in `lists`.
    private var places: [Key: Int] = [:]
    private var lists: [NewestIDs] = []
    /// How many rows and names were read from the files.
    private(set) var steps: Int = 0
    var stepsMax: Int = 200_000

    package init(
        participant: ExactText,
        rooms: [ExactText],
        partnerPrefix: ExactText,
        markerPrefix: ExactText?,
        through: UInt64,
        now: Timestamp
    ) {
        self.participant = participant
        self.rooms = Set(rooms)
        self.partnerPrefix = partnerPrefix
        self.markerPrefix = markerPrefix
        self.through = through
        self.now = Int64(clamping: now.millisecondsSinceEpoch)
    }

    /// Whether the search gave up, which leaves its result incomplete.
    package var isTooLarge: Bool { steps > stepsMax }

    /// Ends the search. The conversation with the greatest id comes first.
    package mutating func finish() -> [Candidate] {
        for place in lists.indices { lists[place].sort() }
        var names: Set<ExactText> = []
        for key in places.keys {
            switch key {
            case .incoming(let name), .outgoing(let name): names.insert(name)
            case .markers: break
            }
        }
        let candidates = names.map { name in
            let markers = markerRecipient(of: name).map(Key.markers)
            return Candidate(
                name: name,
                incoming: list(.incoming(name)),
                outgoing: list(.outgoing(name)),
                markers: list(markers)
            )
        }
        return candidates.filter { $0.newest > 0 }.sorted { $0.newest > $1.newest }
    }

    // MARK: Lists

    private func list(_ key: Key?) -> NewestIDs { key.flatMap { places[$0] }.map { lists[$0] } ?? NewestIDs() }

    private func markerRecipient(of name: ExactText) -> ExactText? {
        guard let markerPrefix else { return nil }
        let rest = name.text.utf8.dropFirst(name.hasPrefix(partnerPrefix) ? partnerPrefix.text.utf8.count : 0)
        return ExactText(markerPrefix.text + String(decoding: rest, as: UTF8.self))
    }

    /// Nil if such a message belongs to no conversation.
    private func key(sender: ExactText, recipient: ExactText) -> Key? {
        if rooms.contains(recipient) { return .incoming(recipient) }
        if recipient == participant { return sender.hasPrefix(partnerPrefix) ? .incoming(sender) : nil }
        guard sender == participant else { return nil }
        if let markerPrefix, recipient.hasPrefix(markerPrefix) { return .markers(recipient) }
        return recipient.hasPrefix(partnerPrefix) ? .outgoing(recipient) : nil
    }

    private mutating func place(of key: Key) -> Int {
        if let known = places[key] { return known }
        places[key] = lists.count
        lists.append(NewestIDs())
        return lists.count - 1
    }

    /// The list for the messages of a source with this partner.
    private mutating func place(in source: NameList, partner: ExactText) -> Int? {
        let (sender, recipient) = source.table == .sent ? (source.name, partner) : (partner, source.name)
        return key(sender: sender, recipient: recipient).map { place(of: $0) }
    }

    /// The list for all messages of a source, if that is a room.
    private mutating func place(ofRoom source: NameList) -> Int? {
        source.table == .received && rooms.contains(source.name) ? place(of: .incoming(source.name)) : nil
    }

    private mutating func add(_ posting: Posting, to place: Int) {
        let id = posting.id.magnitude
        guard lists[place].wants(id), id <= through, posting.expires > now, !isDeleted(id) else { return }
        lists[place].add(id)
    }

    // MARK: Sources

    /// The index's lists that have the messages.
    var sources: [NameList] {
        let received = rooms.union([participant]).map { NameList(name: $0, table: .received) }
        return received + [NameList(name: participant, table: .sent)]
    }

    /// Adds a message that the index does not cover yet.
    package mutating func add(_ message: IndexedMessage) {
        guard let key = key(sender: message.sender, recipient: message.recipient) else { return }
        add(Posting(id: Int64(message.id), expires: message.expiresMilliseconds), to: place(of: key))
    }

    /// Adds the messages of a source that are in memory.
    ///
    /// - Parameter partners: the name for each `Posting.partner`.
    mutating func add<Names: RandomAccessCollection<ExactText>>(
        _ postings: some Sequence<Posting>,
        of source: NameList,
        partners: Names
    ) where Names.Index == Int {
        if let room = place(ofRoom: source) {
            for posting in postings { add(posting, to: room) }
            return
        }
        // For each partner: nil until its first message, and then its list or -1.
        var known = [Int32?](repeating: nil, count: partners.count)
        for posting in postings where posting.partner >= 0 {
            let partner = Int(posting.partner)
            let target = known[partner] ?? Int32(place(in: source, partner: partners[partner]) ?? -1)
            known[partner] = target
            if target >= 0 { add(posting, to: Int(target)) }
        }
    }

    /// Adds the messages of a source that are in one file: either the original ones, or those that were carried.
    mutating func add(_ source: NameList, carried isCarried: Bool, from reader: IndexReader) throws {
        let name = isCarried ? source.table.carriedList.name(source.name) : source.name
        guard let party = try reader.party(named: name) else { return }
        let originals: IndexReader.Statement = source.table == .sent ? .sentWithPartners : .receivedWithPartners
        let room = place(ofRoom: source)
        var known: [Int64: Int?] = [:]
        try reader.select(isCarried ? .moved : originals, [party, isCarried ? 0 : Int64(floor), now]) { row in
            steps += 1
            let last = row.number(0).magnitude
            if let room {
                guard lists[room].wants(last) else { return false }
                for posting in IndexRow(row).postings.reversed() { add(posting, to: room) }
                return !isTooLarge
            }
            let column = PartnerColumn(row.bytes(2))
            for partner in column.parties where known[partner] == nil {
                steps += 1
                let name = try reader.name(ofParty: partner, isList: isCarried)
                known.updateValue(name.flatMap { place(in: source, partner: $0) }, forKey: partner)
            }
            let targets = column.parties.map { known[$0, default: nil].flatMap { lists[$0].wants(last) ? $0 : nil } }
            if targets.contains(where: { $0 != nil }) { add(IndexRow(row), column, to: targets) }
            return !isTooLarge
        }
    }

    /// - Parameter targets: the list for each of the column's partners.
    private mutating func add(_ row: IndexRow, _ column: PartnerColumn, to targets: [Int?]) {
        for offset in (0..<row.postings.count).reversed() {
            guard let target = targets[column.position(ofMessage: offset)] else { continue }
            add(row.postings[row.postings.startIndex + offset], to: target)
        }
    }
}
