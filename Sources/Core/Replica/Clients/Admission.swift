import TandemBroker
import TandemRaft
import TandemRetention
import TandemStorage

/// A client's request that adds entries to the log: a `ClientWrite` or a `ConsumerCall`.
protocol AdmittedWrite {
    /// Until when the request may wait for disk space.
    var holdUntil: Instant { get }
    /// Whether the request was already held for `Verdict.awaitUsage`.
    var hasAwaitedUsage: Bool { get }
    /// The approximate size of the request's messages in the log.
    var messageBytes: Int { get }
    /// The messages that a recipient's quota may refuse.
    var payloadsUnderQuota: [[UInt8]] { get }
}

extension AdmittedWrite {
    /// The new `holdUntil` of a request that waits for the usage. A forwarded request may not wait for a primary, but
    /// it must wait for the usage, or a quota would judge it by outdated counts.
    func usageDeadline(now: Instant) -> Instant {
        hasAwaitedUsage && now < holdUntil ? holdUntil : max(holdUntil, now + .seconds(1))
    }
}

/// The checks that every client's write passes on the primary before it is proposed.
struct Admission {
    enum Verdict {
        case admit
        /// The write must be held and checked again, because retention is freeing disk space.
        case awaitSpace
        /// The write must be held and checked again, because the usage of a recipient with a quota is being updated.
        case awaitUsage
        case refuse(NotAccepted)
    }

    typealias Purpose = DiskSpaceMonitor.Purpose

    let requests: RequestCoordinator

    /// - Parameter pendingBytes: the size of what is decided, but not yet in the log.
    @inline(__always)
    func check(_ write: some AdmittedWrite, as purpose: Purpose, pendingBytes: Int = 0, mayWait: Bool) -> Verdict {
        guard requests.claim == nil else { return .refuse(.removed) }
        let hasTime = requests.now < write.holdUntil
        let mayAwaitUsage = mayWait && (hasTime || !write.hasAwaitedUsage || requests.retention.isLoadingUsage)
        switch requests.retention.checkQuotas(write.payloadsUnderQuota, mayWait: mayAwaitUsage) {
        case .fits: break
        case .unknown: return .awaitUsage
        case .full(let recipient, let filling): return .refuse(.recipientFull(recipient.text, filling))
        }
        let bytes = write.messageBytes
        if hasSpace(for: purpose, bytes: pendingBytes + bytes) { return .admit }
        if mayWait, hasTime, isFreeingSpace { return .awaitSpace }
        return .refuse(recordLackOfSpace(bytes: bytes))
    }

    @inline(__always) func hasSpace(for purpose: Purpose, bytes: Int = 0) -> Bool {
        let disk = requests.disk
        switch purpose {
        case .messages, .followUp: return disk.hasSpace(for: purpose, bytes: bytes)
        case .record: return disk.hasSpace(for: requests.retention.lendsReserve ? .release : .record, bytes: 0)
        // A release may use all remaining space, which the proposal itself checks.
        case .release: return true
        }
    }

    private var isFreeingSpace: Bool { requests.disk.diskSpace.lacking == nil && requests.retention.isFreeingSpace }

    /// Handles a full disk: transfers leadership if another voter has space, and returns the error for the client.
    func recordLackOfSpace(bytes: Int) -> NotAccepted {
        if let successor = requests.disk.recordRefusal(bytes: bytes) { requests.transfer(to: successor) { _ in } }
        return requests.disk.diskSpace.lacking == nil ? .diskFull : .overloaded
    }
}
