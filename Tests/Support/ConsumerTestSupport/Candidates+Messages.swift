package import TandemBroker
package import TandemConsumers

extension Candidates {
    /// Performs a read on these messages.
    package init(
        of read: CandidateRead,
        among stored: [Message],
        budget: UInt64 = 1 << 32,
        record: RecordLookup
    ) throws {
        let all = stored.filter { read.filter.matches($0) }
        switch read.selection {
        case .schedules(let numbers): try self.init(schedules: numbers, record: record)
        case .ids(let ids):
            let wanted = stored.filter { ids.contains($0.id) }
            var bytes = 0
            let found = wanted.prefix { message in
                defer { bytes += message.content.utf8.count }
                return bytes < CandidateRead.bytesMax
            }
            self.init(Array(found), through: found.count < wanted.count ? found[found.count - 1].id : .max)
        case .unread(let spans, let limit):
            self.init(spans: spans) { span in
                let last = min(span.through, span.after + budget)
                let found = all.filter { $0.lane == span.lane && $0.id > span.after && $0.id <= last }
                let through = found.count > limit ? found[limit - 1].id : last
                return Candidates(Array(found.prefix(limit)), through: through)
            }
        case .lanes(let after, let last, _):
            let through = min(last, after + budget)
            var seen: Set<LaneKey> = [.plain]
            let firsts = all.filter { $0.id > after && $0.id <= through && seen.insert($0.lane).inserted }
            self.init(lanes: firsts.map { ($0.lane, $0.id) }, through: through)
        }
    }
}
