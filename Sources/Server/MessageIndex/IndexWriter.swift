import FoundationEssentials
import GRDB
import Messaging
import Raft

/// Writes batches to the message index, and caches the ids of names.
struct IndexWriter {
    private var parties: [ExactText: Int64] = [:]

    /// The cache is cleared at this many names, which take a few tens of megabytes.
    private static let partiesMax = 200_000

    /// Clears the cached ids, because the transaction that assigned them may have been rolled back.
    mutating func forgetParties() {
        parties.removeAll()
    }

    mutating func insert(_ messages: RecentMessages, into database: Database) throws {
        let parties = try messages.names.map { try party($0, in: database) }
        try IndexTable.received.insert(messages.postings(ofRecipients: parties), into: database)
        try IndexTable.sent.insert(messages.postings(ofSenders: parties), into: database)
        for summary in messages.laneSummaries {
            let insertion = try database.cachedStatement(sql: "INSERT INTO lanes VALUES (?, ?)")
            try insertion.execute(arguments: [Int64(summary.last), Data(summary.bytes)])
        }
        try database.execute(
            sql: "UPDATE position SET applied = ?, chain = ?",
            arguments: [
                Int64(bitPattern: messages.position.index.rawValue), Int64(messages.position.chain.rawValue),
            ]
        )
    }

    private mutating func party(_ name: ExactText, in database: Database) throws -> Int64 {
        if let known = parties[name] { return known }
        if parties.count >= Self.partiesMax { parties.removeAll(keepingCapacity: true) }
        let find = try database.cachedStatement(sql: "SELECT id FROM party WHERE name = ?")
        if let found = try Int64.fetchOne(find, arguments: [name.text]) {
            parties[name] = found
            return found
        }
        try database.cachedStatement(sql: "INSERT INTO party (name) VALUES (?)").execute(arguments: [name.text])
        parties[name] = database.lastInsertedRowID
        return database.lastInsertedRowID
    }
}
