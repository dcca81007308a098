/// The messages that a receiver has refused with a status such as 429 or 502, and the evidence of whose fault that is.
///
/// Such a status usually concerns the whole receiver. A refused message becomes a *suspect* once another message
/// succeeds, and stays one until something else shows that the receiver is in trouble.
struct PushRefusals {
    private struct Refusal {
        var count = 0
        /// The value of `acceptedCount` when the message was last cleared of suspicion.
        var clearedAt: Int
        var wasThrottled = false
        /// How often the message was throttled as a suspect.
        var strikes = 0
    }

    private static let refusalsMax = 256
    /// A rate limit refuses some messages while others succeed, so throttling takes more evidence.
    private static let strikesMax = 2

    private var refusals: [UInt64: Refusal] = [:]
    private var acceptedCount = 0

    /// Whether this refusal is the message's own failure.
    func isToBlame(_ id: UInt64, isThrottled: Bool) -> Bool {
        guard let refusal = refusals[id], isSuspect(refusal) else { return false }
        return !isThrottled || refusal.strikes >= Self.strikesMax
    }

    /// Records a refusal that counts no attempt. Returns the number of the message's earlier ones.
    mutating func recordRefusal(of id: UInt64, isThrottled: Bool) -> Int {
        if refusals[id] == nil, refusals.count >= Self.refusalsMax { refusals = [:] }
        if refusals[id].map(isSuspect) == true { refusals[id]?.strikes += 1 } else { clearSuspects() }
        var refusal = refusals[id] ?? Refusal(clearedAt: acceptedCount)
        refusal.count += 1
        refusal.wasThrottled = isThrottled
        refusals[id] = refusal
        return refusal.count - 1
    }

    /// - Parameter isCurrent: false if the request began before the last hold, and says nothing about the time since.
    mutating func recordAccepted(_ id: UInt64, isCurrent: Bool) {
        if isCurrent { acceptedCount += 1 }
        // If a throttled message succeeds later, the receiver does have a rate limit.
        if refusals.removeValue(forKey: id)?.wasThrottled == true { clearSuspects() }
    }

    mutating func forget(_ id: UInt64) { refusals[id] = nil }

    mutating func clearSuspects() {
        refusals = refusals.mapValues {
            Refusal(count: $0.count, clearedAt: acceptedCount, wasThrottled: $0.wasThrottled)
        }
    }

    private func isSuspect(_ refusal: Refusal) -> Bool { refusal.clearedAt < acceptedCount }
}
