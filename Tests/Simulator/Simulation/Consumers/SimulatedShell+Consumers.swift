import TandemBroker
import TandemConsumers
import TandemRaft
import TandemReplica
import TandemStateMachine
import TandemStorage

extension SimulatedShell {
    func publish(_ consumers: ConsumerSnapshot) {}

    func reportWithdrawn(_ leases: [WithdrawnLeases], to primary: Primary) {
        guard let target = world.machine(at: primary.url) else { return }
        let (from, to) = (machine.number, target.number)
        let confirmation = machine.event(boot: machine.boot) { $0.receive(.replica(.consumers(.released(leases)))) }
        let request = SimulatedReplica.Input.request { receiver in
            if receiver.core.consumers.release(leases) { receiver.world.travel(from: to, to: from, confirmation) }
        }
        world.travel(from: from, to: to, target.event(boot: target.boot) { $0.receive(request) })
    }

    func readCandidates(_ read: CandidateRead, token: UInt64) {
        process.runOnDisk { [self] in
            do {
                process.report(.consumers(.candidates(token: token, try candidates(read))))
            } catch let error as StorageError {
                if error.isCorruption { reportCorruption() }
                process.report(.consumers(.readFailed(token: token, .repairing)))
            }
        }
    }

    /// Reads candidates a few entries at a time, so that incomplete results are common.
    private func candidates(_ read: CandidateRead) throws -> Candidates {
        let contents = LogContents(replica?.broker ?? Broker())
        let floor = max(contents.isCompacted ? 0 : directory.log.summary.base.index.rawValue, contents.emptyThrough)
        var payloads = PayloadReader(contents, in: directory.log)
        func messages(among ids: [UInt64], limit: Int, where isWanted: (Message) -> Bool) throws -> ([Message], UInt64)
        {
            var messages: [Message] = []
            var through: UInt64 = 0
            for id in ids where messages.count < limit {
                through = id
                guard id > floor, let message = try Message(payloads.payload(of: id), id: id) else { continue }
                if isWanted(message) { messages.append(message) }
            }
            return (messages, through)
        }
        func ids(after: UInt64, through: UInt64) -> [UInt64] {
            Array((min(max(after, floor) + 1, through)...through).prefix(64))
        }
        func isAvailable(_ message: Message) -> Bool {
            !message.hasExpired(at: read.time) && read.filter.matches(message)
        }
        switch read.selection {
        case .unread(let spans, let limit):
            return try Candidates(spans: Array(spans.prefix(3))) { span in
                let (found, through) = try messages(among: ids(after: span.after, through: span.through), limit: limit)
                {
                    $0.lane == span.lane && isAvailable($0)
                }
                return Candidates(found, through: through)
            }
        case .lanes(let after, let last, _):
            // Like the message index, also report lanes whose messages have expired or have another sender.
            let (found, through) = try messages(among: ids(after: after, through: last), limit: 8) {
                $0.lane != .plain && read.filter.everIncludes(recipient: $0.recipient)
            }
            var seen: Set<LaneKey> = []
            return Candidates(
                lanes: found.filter { seen.insert($0.lane).inserted }.map { ($0.lane, $0.id) },
                through: through
            )
        case .ids(let wanted):
            let (found, through) = try messages(among: wanted, limit: 2) { _ in true }
            return Candidates(found, through: through)
        case .schedules(let numbers):
            return try Candidates(schedules: Array(numbers.prefix(2))) {
                $0 > floor ? try payloads.payload(of: $0) : nil
            }
        }
    }
}

extension Message {
    /// Nil if the entry is not a message.
    init?(_ entry: Entry) {
        guard entry.kind == .command, case .message(let draft, let hlc)? = try? Command(payload: entry.payload) else {
            return nil
        }
        self.init(draft, id: entry.index.rawValue, hlc: hlc)
    }
}
