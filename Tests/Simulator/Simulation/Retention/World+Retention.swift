import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemReplica
import TandemRetention
import TandemSimulatedDisk
import TandemStateMachine
import TandemStorage

// Checks that after the faults, disk usage is proportional to the live data and no content is overdue for erasure.
extension World {
    /// The work that retention has left; nil if there is none, or if the cluster's state may prevent the work.
    var retentionBacklog: (rule: Violation.Rule, explanation: String)? {
        let membership = prevailing.committed.membership
        let members = membership.members.compactMap(oracle.number).map { machines[$0] }
        let isWhole = members.allSatisfy { $0.replica != nil && $0.replica?.node.divergence == nil }
        guard knobs.compacts, isWhole, membership.format >= .fourth, membership.returning.isEmpty,
            !scenario.has(.clockJump), !scenario.has(.clockRate)
        else { return nil }
        let state = prevailing.state
        if prevailingPrimary?.core.disk.hasSpaceForClients == false {
            return (.diskNotFreed, "the primary has no space for messages")
        }
        let live = liveBytes(state)
        for machine in members where machine.kind != .witness {
            guard let log = machine.replica?.directory.log else { continue }
            // Tolerance: one segment may exceed the usual size. A large append, as in a catch-up, gets a segment of its
            // own size, and a node deletes only whole segments.
            let bound = 3 * live + 3 * knobs.segmentBytes + max(knobs.segmentBytes, log.largestSegmentBytes)
            let stored = log.bytes(of: log.summary.base.index...log.summary.last.index)
            if stored > bound { return (.diskNotFreed, "\(machine.id) stores \(stored) bytes, over \(bound)") }
            // A full disk can prevent the segment break, and a repair keeps the corrupt file.
            guard state.broker.compaction.options.eraseWithin != nil, !scenario.has(.fullDisk), !hasFlips,
                let id = unerasedMessage(on: machine, state)
            else { continue }
            return (.notErased, "\(machine.id) still has message \(id)")
        }
        // Tolerance: the cleaner need not rest with recurring messages or needless passes, which keep a cluster busy.
        guard knobs.recurring == 0, knobs.compaction < 2 else { return nil }
        let busy = members.first { $0.replica?.core.retention.isCleanerAtRest == false }
        return busy.map { (.noRest, "the cleaner of \($0.id) keeps working in an idle cluster") }
    }

    /// An upper bound on the size of the live data: everything still stored that is neither deleted nor handled.
    private func liveBytes(_ state: ReplicatedState) -> Int {
        let classifier = MessageClassifier(state.consumers, state.broker.compaction.rules)
        return prevailing.applied.reduce(0) { bytes, entry in
            let id = entry.index.rawValue
            let stub = entry.kind.holdsClientData && (try? Command.key(of: entry.payload)) != nil ? 200 : 0
            var isLive = state.consumers.needsRecord(id)
            if let message = Message(entry), prevailing.removedAt[id] == nil, !state.consumers.deleted.contains(id) {
                let terms = classifier.terms(of: id, message.envelope, stamp: message.hlc, expires: message.expires)
                isLive = terms.fate(at: .latest, isDisplaced: false) != .finished
            }
            return bytes + stub + (isLive ? entry.payload.count + 200 : 0)
        }
    }

    /// Searches the segments for the start of a removed message: its kind, and its unique clock reading.
    private func unerasedMessage(on machine: Machine, _ state: ReplicatedState) -> UInt64? {
        var removed: [UInt64: UInt64] = [:]
        for message in prevailing.applied.compactMap(Message.init)
        where prevailing.removedAt[message.id] != nil || state.consumers.deleted.contains(message.id) {
            removed[message.hlc.rawValue] = message.id
        }
        for name in (try? machine.disk.list("log")) ?? [] {
            let bytes = machine.disk.bytes(of: "log/" + name) ?? []
            for offset in bytes.indices.dropLast(8) where bytes[offset] == 1 {
                let stamp = (1...8).reversed().reduce(0) { $0 << 8 | UInt64(bytes[offset + $1]) }
                if let id = removed[stamp] { return id }
            }
        }
        return nil
    }
}
