import TandemSharedAPI

/// Decides whether a write fits into its partition, the partition's servers and the account.
///
/// NATS can't enforce a partition's size. With `max_bytes`, it deletes the oldest messages unless the stream has
/// `discard: new`, which it does not allow together with schedules.
struct SpaceBudget {
    /// The raw value is the percentage of a limit up to which there is space for it.
    enum Purpose: Int {
        /// Keeping handled jobs for all of `removeHandled`.
        case history = 85
        case newMessage = 90
        /// Starting a job that wants a result. The margin up to `outcome` is for the jobs that are running.
        case firstAttempt = 95
        /// Retries go first, because the oldest open jobs are among them.
        case retry = 96
        /// A result or a dead letter.
        case outcome = 97
        /// A result that is larger than its job, which is its queue's oldest open one.
        case oldestLargeResult = 98
        /// A worker may combine its acks, so refusing this result could also hold back the ack of the oldest job.
        case smallResult = 99
        /// Any other outcome of a queue's oldest open job, which holds back the removal of all later ones.
        case oldestOutcome = 100
    }

    enum Scope: Hashable {
        case partition(Partition)
        case server(String)
        case account
    }

    struct Placement {
        /// The size of one replica.
        let bytes: Int
        let servers: [String]
    }

    /// Its sizes count every replica, as NATS does.
    struct Account {
        let limit: Int
        let bytes: Int
        let replicas: Int
    }

    private struct Pool {
        let scope: Scope
        let limit: Int
        var bytes: Int
        var copies = 1

        func fits(_ added: Int, _ purpose: Purpose) -> Bool {
            // Workers may exceed a partition's size, so that a full one stops only its own senders.
            if case .partition = scope, purpose.rawValue > Purpose.newMessage.rawValue { return true }
            // One result may cross this mark, because its job can hold back the removal of many others.
            if purpose == .oldestLargeResult, added > 0 { return fits(0, purpose) && fits(added, .oldestOutcome) }
            return bytes + added * copies <= limit / 100 * purpose.rawValue
        }
    }

    private var pools: [Pool] = []
    /// The indices in `pools` for each partition, from the widest scope to the narrowest.
    private var poolsOfPartition: [[Int]]

    /// - Parameter placements: one for each partition, and nil if it has never responded.
    init(placements: [Placement?], serverBytes: Int, account: Account?) {
        poolsOfPartition = placements.map { _ in [] }
        func bytes(of numbers: [Int]) -> Int { numbers.reduce(0) { $0 + (placements[$1]?.bytes ?? 0) } }
        let all = Array(placements.indices)
        if let account {
            // The servers share an account's usage with a delay, whereas the streams' leaders know their exact sizes.
            let used = max(account.bytes, bytes(of: all) * account.replicas)
            add(Pool(scope: .account, limit: account.limit, bytes: used, copies: account.replicas), for: all)
        }
        let usable = serverBytes / 100 * GatewayLayout.usablePercent
        var sizes = placements.map { _ in usable }
        for server in Set(placements.flatMap { $0?.servers ?? [] }).sorted() {
            // An unknown partition may be on any server.
            let hosted = all.filter { placements[$0]?.servers.contains(server) ?? true }
            add(Pool(scope: .server(server), limit: usable, bytes: bytes(of: hosted)), for: hosted)
            for number in hosted { sizes[number] = min(sizes[number], usable / hosted.count) }
        }
        for number in all {
            let scope = Scope.partition(Partition(number: number))
            add(Pool(scope: scope, limit: sizes[number], bytes: bytes(of: [number])), for: [number])
        }
    }

    private mutating func add(_ pool: Pool, for partitions: [Int]) {
        for number in partitions { poolsOfPartition[number].append(pools.count) }
        pools.append(pool)
    }

    /// The widest scope that lacks the space; nil if the bytes fit.
    func shortage(adding bytes: Int, to partition: Partition, for purpose: Purpose) -> Scope? {
        poolsOfPartition[partition.number].first { !pools[$0].fits(bytes, purpose) }.map { pools[$0].scope }
    }

    func hasSpaceEverywhere(for purpose: Purpose) -> Bool { pools.allSatisfy { $0.fits(0, purpose) } }

    func size(of partition: Partition) -> Int? { pools.first { $0.scope == .partition(partition) }?.limit }

    var account: GatewayStatus.Account? {
        pools.first { $0.scope == .account }.map { GatewayStatus.Account(bytes: $0.bytes, maxBytes: $0.limit) }
    }

    mutating func use(_ bytes: Int, in partition: Partition) {
        for index in poolsOfPartition[partition.number] { pools[index].bytes += bytes * pools[index].copies }
    }
}
