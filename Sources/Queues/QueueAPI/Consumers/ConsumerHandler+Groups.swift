import TandemBroker
import TandemConsumers
import TandemMessageQueries
import TandemSharedAPI

/// The work of one group in a consumer.
private struct GroupLoad {
    var leased: Int = 0
    var waiting: Int = 0
    var unread: Int = 0

    var total: Int { leased + waiting + unread }
}

/// `GET /consumers/NAME/groups`: the groups with the most work.
extension ConsumerHandler {
    func listGroups(_ call: RoutedRequest) throws(Problem) {
        let name = try call.consumerName()
        let limit = try messages.pageLimit(call)
        try queues.serve(call) { step in
            let snapshot = try await step.snapshot()
            let consumer = try call.caller.viewedConsumer(name, in: snapshot)
            let (groups, total) = try await BacklogReader(replica: replica, snapshot: snapshot).groups(of: consumer)
            let busiest = groups.sorted { ($1.value.total, $0.key) < ($0.value.total, $1.key) }.prefix(limit)
            return .object { json in
                json.add("total", total)
                json.add("groups", objects: Array(busiest)) { $0.add($1.value, of: $1.key) }
            }
        }
    }
}

extension BacklogReader {
    /// Counts the unread messages of the oldest lanes. Lanes without a cursor are found in the first unread ones.
    ///
    /// - Returns: the counted groups, and the number of all known ones.
    fileprivate func groups(of consumer: Consumer) async throws -> (groups: [ExactText: GroupLoad], total: Int) {
        let (frontier, cursors) = snapshot.lanes(of: consumer)
        var firstUnread = query(for: consumer, after: frontier)
        firstUnread.limit = ConsumerLimits.batchMax
        firstUnread.bytesMax = CandidateRead.bytesMax
        var known = Set(cursors.map(\.lane))
        let found = try await replica.page(firstUnread).messages.map(\.lane).filter { known.insert($0).inserted }
        let lanes = cursors + found.map { LaneCursor(lane: $0, after: frontier) }
        let active = snapshot.activeGroups(of: consumer)
        var groups: [ExactText: GroupLoad] = [:]
        for (group, leased, waiting) in active { groups[group] = GroupLoad(leased: leased, waiting: waiting) }
        for cursor in lanes.prefix(Self.lanesCountedMax) {
            let unread = try await count(query(for: consumer, in: cursor)).count
            if unread > 0 { groups[cursor.lane.group, default: GroupLoad()].unread += unread }
        }
        return (groups, Set(known.map(\.group) + active.map(\.group)).count)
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
