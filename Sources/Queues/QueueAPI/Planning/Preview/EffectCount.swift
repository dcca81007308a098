import TandemAPI
import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemNodeRuntime
import TandemSharedAPI
import TandemThreads

/// Reads the messages of a `ScanPlan` within a time limit, and adds up their effects.
struct EffectCount {
    private static let timeLimit: Duration = .seconds(1)
    /// These reads ignore `timeLimit`, so that small counts are exact on a busy node too.
    private static let readsMin: Int = 16
    private static let openPerRead: Int = 100
    private static let listedPerKindMax: Int = 20

    private let step: ConsumerAttempt
    private let snapshot: ConsumerSnapshot
    private let plan: ScanPlan
    private let began: MonotonicInstant
    private var judge: EffectJudge
    /// The ids make overlapping scans count a message once.
    private var found: [MessageEffect: Set<UInt64>] = [:]
    private var reads = 0
    /// Only a count that has yet to find any harm may use the request's `wait`.
    private var mayWait: Bool

    init(_ difference: SetupDifference, _ step: ConsumerAttempt, began: MonotonicInstant) {
        self.step = step
        self.began = began
        snapshot = difference.before.consumers
        let status = step.replica.status
        let logSize = RetentionPolicy(maxMessages: UInt64(clamping: status.messageCount), maxBytes: status.storageBytes)
        plan = ScanPlan(difference, logSize: logSize)
        judge = EffectJudge(difference, for: step.caller, now: step.now)
        mayWait = !step.caller.isTenant
    }

    mutating func run() async throws -> SetupPreview {
        var preview = SetupPreview()
        preview.isLowerBound = try await !complete(plan.scans)
        mayWait = false
        let hasAllNotices = try await complete(plan.optionalScans) && !preview.isLowerBound
        let counts = found.map { (effect: $0.key, count: $0.value.count) }.sorted { $0.count > $1.count }
        func report(_ kind: SetupPreview.Kind) -> Int {
            let own = counts.filter { $0.effect.kind == kind }
            for (effect, count) in own.prefix(Self.listedPerKindMax) {
                preview.effects.append(effect.report(kind, count: count, isLowerBound: preview.isLowerBound))
            }
            return own.reduce(0) { $0 + $1.count }
        }
        preview.undelivered = report(.undelivered)
        preview.repeated = report(.repeated)
        preview.unprotected = report(.unprotected)
        preview.notices = counts.filter { $0.effect.kind == nil }.prefix(Self.listedPerKindMax).map {
            $0.effect.notice(count: $0.count, isLowerBound: !hasAllNotices)
        }
        return preview
    }

    /// Returns false if the time is up, or the node can't read now. That must not keep an operator from a change.
    private mutating func complete(_ scans: [ScanPlan.Scan]) async throws -> Bool {
        guard !scans.isEmpty else { return true }
        do {
            let memory = try await step.reserve(responseBytes: CandidateRead.bytesMax)
            defer { memory.correct(to: 0) }
            for scan in scans { try await run(scan) }
            return true
        } catch let error where error is OutOfTime || error is ReadFailure || error is Problem {
            return false
        }
    }

    private mutating func run(_ scan: ScanPlan.Scan) async throws {
        judge.begin(scan)
        switch scan {
        case .open(let name): try await readOpen(of: name)
        case .scheduled(let filter): try await readScheduled(filter)
        case .stored(let filter, let after, let through): try await read(filter, after: after, through: through)
        case .newestFirst(let filter): try await read(filter, order: .descending)
        case .excess: try await read(MessageFilter())
        case .older(let filter, let age):
            try beginRead()
            // A message that has exactly this age is affected too.
            let last = try await step.reader.lastID(olderThan: .milliseconds(age) - .milliseconds(1), in: snapshot)
            try await read(filter, through: last)
        }
    }

    private mutating func read(
        _ filter: MessageFilter,
        after: UInt64 = 0,
        through: UInt64 = .max,
        order: MessageQuery.Order = .ascending
    ) async throws {
        var query = MessageQuery.batch(filter, after: after, through: min(through, snapshot.log.applied))
        query.order = order
        while query.after < query.through {
            try beginRead()
            for message in try await step.replica.nextPage(of: &query) {
                add(judge.effects(on: message), of: message.id)
            }
            if judge.isScanComplete { return }
        }
    }

    private mutating func readOpen(of name: ExactText) async throws {
        var after: UInt64 = 0
        while case let ids = snapshot.open(name, after: after, limit: Self.openPerRead).map(\.id), !ids.isEmpty {
            try beginRead()
            let messages = try await step.reader.messages(ids, bytesMax: CandidateRead.bytesMax)
            for case let message? in messages { add(judge.effects(on: message), of: message.id) }
            after = ids[messages.count - 1]
        }
    }

    private mutating func readScheduled(_ filter: MessageFilter) async throws {
        var next: UInt64? = snapshot.state.scheduledCount > 0 ? 0 : nil
        while let after = next {
            try beginRead()
            let page = try await step.reader.readSchedules { [snapshot] in
                try snapshot.scheduled(matching: filter, after: after, limit: ConsumerLimits.batchMax, record: $0)
            }
            for entry in page.drafts { add(judge.effects(onScheduled: entry.draft), of: entry.number) }
            next = page.more ? page.last : nil
        }
    }

    private mutating func beginRead() throws {
        reads += 1
        let usual = reads <= Self.readsMin ? step.node.configuration.requestTimeout / 2 : Self.timeLimit
        if began + max(usual, mayWait ? step.wait : .zero) <= .now { throw OutOfTime() }
    }

    private mutating func add(_ effects: [MessageEffect], of id: UInt64) {
        for effect in effects {
            found[effect, default: []].insert(id)
            if effect.kind != nil { mayWait = false }
        }
    }
}

extension MessageEffect {
    fileprivate func report(_ kind: SetupPreview.Kind, count: Int, isLowerBound: Bool) -> SetupPreview.Effect {
        var report = SetupPreview.Effect(kind, count: count, detail: sentence(count: count, isLowerBound: isLowerBound))
        switch self {
        case .undelivered(let queue, let other): (report.consumer, report.other) = (queue.text, other?.text)
        case .repeated(let queue, let other): (report.consumer, report.other) = (queue.text, other.text)
        case .unprotected(let recipient): report.recipient = recipient.text
        case .fannedOut(let queue), .passed(let queue), .stranded(let queue), .collapsed(let queue):
            report.consumer = queue.text
        }
        return report
    }

    fileprivate func notice(count: Int, isLowerBound: Bool) -> SetupPreview.Notice {
        let name =
            switch self {
            case .passed: "already-passed"
            case .collapsed: "collapse"
            default: "fan-out"
            }
        return SetupPreview.Notice(name, sentence(count: count, isLowerBound: isLowerBound))
    }

    private func sentence(count: Int, isLowerBound: Bool) -> String {
        func some(_ noun: String) -> String {
            "\(isLowerBound ? "at least " : "")\(count) \(noun)\(count == 1 ? "" : "s")"
        }
        switch self {
        case .undelivered(let queue, nil): return "No queue would deliver \(some("unhandled job")) of \(queue.text)."
        case .undelivered(let queue, let other?):
            return "The queue \(queue.text) would not deliver \(some("unhandled job")), though \(other.text) would."
        case .repeated(let queue, let other):
            let source = other == queue ? "it" : other.text
            return "The queue \(queue.text) would repeat \(some("job")) that \(source) has already run or skipped."
        case .unprotected(let recipient):
            return "Retention or a queue's cleanup could then delete \(some("message")) to \(recipient.text)."
        case .fannedOut(let queue):
            return "The queue \(queue.text) also gets \(some("stored message")) that another queue has already had."
        case .stranded(let queue):
            return "The queue \(queue.text) would not deliver \(some("unhandled job")) of its wider filter, "
                + "because a move gives it only later jobs. In a separate change first, widen its filter by only those "
                + "messages that no other queue gets."
        case .collapsed(let queue):
            return "With collapse, \(queue.text) drops \(some("unread job")), and runs only the latest of each group."
        case .passed(let queue):
            return "The queue \(queue.text) is already past \(some("stored message")) that its new filter matches. "
                + "Only a seek or a new queue would get them."
        }
    }
}
