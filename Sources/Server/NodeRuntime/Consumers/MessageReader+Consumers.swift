import TandemBroker
import TandemConsumers
import TandemMessageQueries

extension MessageReader {
    func candidates(_ wanted: CandidateRead, completion: @escaping @Sendable (Result<Candidates, ReadFailure>) -> Void)
    {
        switch wanted.selection {
        case .unread(let spans, let limit):
            read(completion) { [self] in
                try Candidates(spans: spans) { span in
                    var query = MessageQuery(
                        wanted.filter,
                        after: span.after,
                        through: span.through,
                        limit: limit,
                        bytesMax: CandidateRead.bytesMax
                    )
                    query.lane = span.lane
                    query.time = wanted.time
                    let found = try readPage(query)
                    return Candidates(found.messages, through: found.scannedThrough)
                }
            }
        case .lanes(let after, let through, let limit):
            read(completion) { [self] in
                let filter = wanted.filter
                let result = try LaneFinder.lanes(in: self, of: filter, after: after, through: through, limit: limit)
                return Candidates(lanes: result.found, through: result.through)
            }
        case .schedules(let numbers):
            read(completion) { [self] in try Candidates(schedules: numbers, record: payloadLookup(in: snapshot())) }
        case .ids(let ids):
            read(completion) { [self] in
                let lookup = try payloadLookup(in: snapshot())
                var messages: [Message] = []
                var last: UInt64 = 0
                var bytes = 0
                for id in ids where bytes < CandidateRead.bytesMax {
                    let payload = try lookup(id)
                    if let message = try Message(payload, id: id) { messages.append(message) }
                    bytes += payload?.count ?? 0
                    last = id
                }
                return Candidates(messages, through: last)
            }
        }
    }
}
