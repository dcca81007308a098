import Consumers
import HTTPAPI
import HTTPServer
import MessageQueries
import Messaging

/// The work of one group in a consumer.
private struct GroupLoad {
    var leased: Int = 0
    var waiting: Int = 0
    var unread: Int = 0

    var total: Int { leased + waiting + unread }
}

/// `GET /consumers/NAME/groups`: the groups with the most work.
extension ClientHandler {
    func listGroups(_ call: RoutedRequest) throws(Problem) {
        let name: ExactText = try call.consumerName()
        let limit: Int = try pageLimit(call)
        try readConsumers(call) { step, snapshot in
            let consumer: Consumer = try call.caller.consumer(name, in: snapshot)
            BacklogReader(replica: step.replica, snapshot: snapshot).groups(of: consumer) { result in
                step.run {
                    let (groups, total) = try result.get()
                    let busiest = groups.sorted { ($1.value.total, $0.key) < ($0.value.total, $1.key) }.prefix(limit)
                    let body: [UInt8] = .object { json in
                        json.add("total", total)
                        json.add("groups", objects: Array(busiest)) { $0.add($1.value, of: $1.key) }
                    }
                    step.respond { .json(text: body) }
                }
            }
        }
    }
}

extension BacklogReader {
    /// Counts the unread messages of the oldest lanes. Lanes without a cursor are found in the first unread ones.
    ///
    /// - Parameter completion: gets the counted groups, and the number of all known ones.
    fileprivate func groups(
        of consumer: Consumer,
        completion: @escaping Completion<(groups: [ExactText: GroupLoad], total: Int)>
    ) {
        let (frontier, cursors) = snapshot.lanes(of: consumer)
        var firstUnread: MessageQuery = query(for: consumer, after: frontier)
        firstUnread.limit = ConsumerLimits.batchMax
        firstUnread.bytesMax = CandidateRead.bytesMax
        replica.page(firstUnread) { [self] page in
            if case .failure(let failure) = page { return completion(.failure(failure)) }
            var known = Set(cursors.map(\.lane))
            let found: [LaneKey] = ((try? page.get().messages) ?? []).map(\.lane).filter { known.insert($0).inserted }
            let lanes = (cursors + found.map { LaneCursor(lane: $0, after: frontier) }).prefix(Self.lanesCountedMax)
            let active = snapshot.activeGroups(of: consumer)
            let total: Int = Set(known.map(\.group) + active.map(\.group)).count
            count(lanes.map { query(for: consumer, in: $0) }[...]) { result in
                var groups: [ExactText: GroupLoad] = [:]
                for (group, leased, waiting) in active { groups[group] = GroupLoad(leased: leased, waiting: waiting) }
                completion(
                    result.map { counts in
                        for (cursor, unread) in zip(lanes, counts.map(\.count)) where unread > 0 {
                            groups[cursor.lane.group, default: GroupLoad()].unread += unread
                        }
                        return (groups, total)
                    }
                )
            }
        }
    }
}

extension [UInt8] {
    fileprivate mutating func add(_ load: GroupLoad, of group: ExactText) {
        add("group", orNull: group.text.isEmpty ? nil : group.text)
        add("leased", load.leased)
        add("waiting", load.waiting)
        add("unread", load.unread)
    }
}
