import TandemBroker
import TandemCollections

// Fair shares of the state's size limit, for consumers and recipients. Each share is proportional to the free space, so
// the largest users reach their limits first and always leave space for the others.
extension ConsumerState {
    /// Whether the consumer gets no new messages, because too many are open. Its retries continue.
    func isHeldBack(_ open: OpenMessages?) -> Bool {
        let packedBytes = open?.packed.encodedSize ?? 0
        return spaceForLeases(open) == 0 || packedBytes >= 4 * freeBytes(forQueueOf: packedBytes)
    }

    /// How many more messages may be stored in detailed form, whether they are new or were packed and redriven.
    func spaceForLeases(_ open: OpenMessages?) -> Int {
        let bytes = open?.detailedBytes ?? 0
        guard 2 * bytes < freeBytes(forQueueOf: bytes) else { return 0 }
        return max(ConsumerLimits.openMax - (open?.detailed.count ?? 0), 0)
    }

    /// Whether the consumer may get cursors for more lanes.
    func hasSpaceForLanes(of name: ExactText) -> Bool {
        guard let bytes = lanes[name]?.byteCount else { return true }
        return 4 * bytes < freeBytes(forQueueOf: bytes)
    }

    /// Whether the consumer may remember the keys of more messages.
    func hasSpaceForKeys(of name: ExactText) -> Bool {
        let bytes = sentKeys.byConsumer[name]?.encodedSize ?? 0
        return bytes < freeBytes(forQueueOf: bytes)
    }

    /// Whether failure reasons may be stored. The limit is higher than in `isHeldBack`, so that a held-back consumer
    /// can still store reasons.
    func hasSpaceForReasons(of name: ExactText) -> Bool {
        let bytes = open[name]?.detailedBytes ?? 0
        return bytes < freeBytes(forQueueOf: bytes)
    }

    private func freeBytes(forQueueOf bytes: Int) -> Int {
        let isSmall = bytes <= ConsumerLimits.smallQueueBytes
        return (isSmall ? ConsumerLimits.stateBytesCeiling : ConsumerLimits.stateBytesMax) - encodedSize
    }

    /// The free part of the space that scheduled and recurring messages share.
    var freeScheduleBytes: Int { ConsumerLimits.scheduleBytesMax - schedules.encodedSize - recurring.encodedSize }

    /// Whether the schedules fit the recipient's share, which is at most eight ninths of the space for schedules.
    ///
    /// - Parameter bytes: the size of all schedules that are about to be added.
    func hasSpace(forSchedules bytes: Int, to recipient: String) -> Bool {
        let free = freeScheduleBytes - bytes
        return schedules.bytes(for: recipient) + bytes <= 8 * free
    }
}
