import TandemBroker
import TandemConsumers
import TandemSecurity
import TandemSharedAPI
import TandemThreads

/// Searches, sorts and sums all consumers in one scan. It keeps only the rows up to the end of the requested page.
struct ConsumerRanking {
    /// The query of `GET /backlogs`.
    struct Selection: Sendable {
        enum Subset: String, CaseIterable { case attention, paused, push }
        enum Order: String, CaseIterable { case attention, name, backlog, age, leased, waiting, dead }

        let prefix: String
        /// In ASCII lower case.
        let search: [UInt8]
        let subset: Subset?
        let order: Order
        let offset: Int
        let limit: Int

        init(_ query: Query, prefix: String, limit: Int) throws(Problem) {
            self.prefix = prefix
            search = try (query.one("search") ?? "").asciiLowercasedBytes
            subset = try query.word("only")
            order = try query.word("sort") ?? .attention
            offset = Int(try query.number("offset", in: 0...10_000) ?? 0)
            self.limit = limit
        }
    }

    struct Row {
        let backlog: Backlog
        let attention: [Attention]
        fileprivate let score: Int
    }

    private static let scanStep = 1000

    private let selection: Selection
    private var best: [Row] = []
    /// The score that a row must exceed. The scan is in name order, so a later row loses a tie.
    private var threshold = Int.min
    /// The sums of all selected consumers, including those on other pages.
    private(set) var totals = BacklogTotals()
    private(set) var needingAttention = 0
    /// False if the scan ran out of time.
    private(set) var hasSeenAll = false

    var page: [Row] { Array(best.dropFirst(selection.offset)) }

    init(_ selection: Selection, for caller: Caller, check: AttentionCheck, until deadline: MonotonicInstant) {
        self.selection = selection
        let seesAll = caller.has(.read(nil))
        var last: ExactText?
        repeat {
            let consumers = check.snapshot.consumers(prefix: selection.prefix, after: last, limit: Self.scanStep)
            for consumer in consumers where matchesSearch(consumer) {
                guard seesAll || caller.mayView(consumer.settings.filter) else { continue }
                let backlog = check.table.backlog(of: consumer, in: check.snapshot)
                add(backlog, attention: check.reasons(for: backlog))
            }
            last = consumers.last?.name
            hasSeenAll = consumers.count < Self.scanStep
        } while !hasSeenAll && .now < deadline
        dropLosers()
    }

    private func matchesSearch(_ consumer: Consumer) -> Bool {
        let search = selection.search
        guard !search.isEmpty else { return true }
        let filter = consumer.settings.filter
        let names = [consumer.name, filter.recipient, filter.recipientPrefix] + filter.recipients
        return names.contains { name in
            let bytes = name?.text.asciiLowercasedBytes ?? []
            return bytes.indices.contains { bytes[$0] == search[0] && bytes[$0...].starts(with: search) }
        }
    }

    private mutating func add(_ backlog: Backlog, attention: [Attention]) {
        let settings = backlog.consumer.settings
        let isSelected =
            switch selection.subset {
            case .attention?: !attention.isEmpty
            case .paused?: settings.paused
            case .push?: settings.push != nil
            case nil: true
            }
        guard isSelected else { return }
        totals.add(backlog)
        needingAttention += attention.isEmpty ? 0 : 1

        let score = score(of: backlog, urgency: attention.first?.urgency ?? 0)
        guard score > threshold else { return }
        best.append(Row(backlog: backlog, attention: attention, score: score))
        if best.count == 2 * (selection.offset + selection.limit) { dropLosers() }
    }

    private func score(of backlog: Backlog, urgency: Int) -> Int {
        let counts = backlog.consumer.counts
        switch selection.order {
        case .attention: return (urgency << 48) + backlog.unread + counts.total
        case .name: return 0
        case .backlog: return backlog.count
        case .age: return Int(backlog.ageSeconds)
        case .leased: return counts.leased
        case .waiting: return counts.waiting
        case .dead: return counts.dead
        }
    }

    private mutating func dropLosers() {
        // The sort is stable, so rows with equal scores stay in name order.
        best.sort { $0.score > $1.score }
        let needed = selection.offset + selection.limit
        guard best.count > needed else { return }
        best.removeLast(best.count - needed)
        threshold = best[needed - 1].score
    }
}

extension String {
    fileprivate var asciiLowercasedBytes: [UInt8] {
        utf8.map { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") ? $0 | 0x20 : $0 }
    }
}
