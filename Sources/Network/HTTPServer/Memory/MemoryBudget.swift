import DequeModule
import Dispatch
import Synchronization
import TandemThreads

/// Limits the memory that request bodies, responses and streams hold.
///
/// Each use may fill half of the budget and can always hold one reservation, so no use starves another. Reservations
/// for the same use are granted in order of arrival, except that one which exceeds its ``MemoryShare`` delays only
/// those of the same share.
package final class MemoryBudget: Sendable {
    /// What memory is reserved for, in order of priority.
    package enum Use: Int, CaseIterable, Sendable {
        case requests, responses, streams
        /// Only for ``HTTPServerConfiguration/smallBodyMemory``.
        case smallBodies
    }

    /// Bodies up to this size need no part of the main budget, so that they never wait behind large ones.
    package static let exemptBytesMax = 16 << 10

    private static let waitersMax = 1 << 16
    private static let pressureInterval = DispatchTimeInterval.milliseconds(100)

    private struct Waiter {
        let use: Use
        let bytes: Int
        let share: MemoryShare?
        let deadline: MonotonicInstant
        let completion: @Sendable (MemoryReservation?) -> Void
    }

    /// What the waiters of one use are waiting for.
    private struct Obstacles {
        /// The position of the first waiter that no share holds back.
        var next: Int?
        /// The shares that hold back earlier waiters.
        var fullShares: Set<ObjectIdentifier> = []
        /// Whether a waiter is delayed by other clients, and not just by its own share.
        var isContended = false
    }

    private struct State {
        let limit: Int
        var used: [Int] = Use.allCases.map { _ in 0 }
        var waiters: [Deque<Waiter>] = Use.allCases.map { _ in [] }
        var isPressureScheduled = false
        /// Whether clients have competed for memory since the last report.
        var isShort = false
        var onPressure: (@Sendable () -> Void)?

        var total: Int { used.reduce(0, +) }

        /// - Parameter held: the current size of the reservation that is growing.
        mutating func claim(_ bytes: Int, for use: Use, share: MemoryShare?, holding held: Int = 0) -> Bool {
            let current = used[use.rawValue]
            guard current == held || (current + bytes <= limit / 2 && total + bytes <= limit) else { return false }
            add(bytes, for: use, share: share)
            return true
        }

        mutating func add(_ bytes: Int, for use: Use, share: MemoryShare?) {
            used[use.rawValue] += bytes
            share?.add(bytes, for: use)
        }

        func obstacles(for use: Use) -> Obstacles {
            var found = Obstacles()
            for (position, waiter) in waiters[use.rawValue].enumerated() {
                if waiter.share?.isCovered(by: found.fullShares) == true { continue }
                guard let full = waiter.share?.exceeded(by: waiter.bytes, for: use) else {
                    found.next = position
                    found.isContended = true
                    break
                }
                found.fullShares.insert(ObjectIdentifier(full))
                if full !== waiter.share { found.isContended = true }
            }
            return found
        }

        mutating func removeGrantedWaiters() -> [Waiter] {
            var granted: [Waiter] = []
            for use in Use.allCases {
                var found = obstacles(for: use)
                while let position = found.next {
                    let waiter = waiters[use.rawValue][position]
                    guard claim(waiter.bytes, for: use, share: waiter.share) else { break }
                    granted.append(waiters[use.rawValue].remove(at: position))
                    found = obstacles(for: use)
                }
                if found.isContended { isShort = true }
            }
            return granted
        }
    }

    package let limit: Int
    private let state: Mutex<State>
    /// Runs completions asynchronously, because deinitializers release memory and may run under a caller's lock.
    private let queue = DispatchQueue(label: "tandem.memory")

    package init(limit: Int) {
        self.limit = limit
        state = Mutex(State(limit: limit))
    }

    package func usedBytes(for use: Use) -> Int { state.withLock { $0.used[use.rawValue] } }

    package var waiterCount: Int { state.withLock { $0.waiters.reduce(0) { $0 + $1.count } } }

    /// Whether a reservation of this share is waiting, so that a further one would have to wait too.
    package func hasWaiter(for use: Use, of share: MemoryShare) -> Bool {
        state.withLock { state in state.waiters[use.rawValue].contains { $0.share === share } }
    }

    /// Reserves memory if it is available now.
    package func reserve(_ bytes: Int, for use: Use, share: MemoryShare? = nil) -> MemoryReservation? {
        guard claim(bytes, for: use, share: share, holding: 0) else { return nil }
        return MemoryReservation(bytes, for: use, share: share, in: self)
    }

    /// Waits for memory. `completion` runs on another thread, with nil after the timeout.
    ///
    /// - Parameter isUrgent: whether to queue ahead of the existing waiters.
    package func reserve(
        _ bytes: Int,
        for use: Use,
        share: MemoryShare? = nil,
        within timeout: Duration,
        isUrgent: Bool = false,
        completion: @escaping @Sendable (MemoryReservation?) -> Void
    ) {
        let waiter = Waiter(use: use, bytes: bytes, share: share, deadline: .now + timeout, completion: completion)
        update { state in
            guard state.waiters[use.rawValue].count < Self.waitersMax else {
                return queue.asyncAfter(deadline: .now() + Self.pressureInterval) { completion(nil) }
            }
            state.waiters[use.rawValue].insert(waiter, at: isUrgent ? 0 : state.waiters[use.rawValue].count)
        }
    }

    /// Reserves memory now if possible, and otherwise waits for it. Returns nil after the timeout.
    package func reserve(_ bytes: Int, for use: Use, share: MemoryShare?, orWait timeout: Duration) async
        -> MemoryReservation?
    {
        if let reservation = reserve(bytes, for: use, share: share) { return reservation }
        guard timeout > .zero else { return nil }
        return await withCheckedContinuation { continuation in
            reserve(bytes, for: use, share: share, within: timeout) { continuation.resume(returning: $0) }
        }
    }

    /// Accounts for memory that is already allocated, even if that exceeds the budget.
    package func charge(_ bytes: Int, to use: Use, share: MemoryShare? = nil) -> MemoryReservation {
        adjust(by: bytes, for: use, share: share)
        return MemoryReservation(bytes, for: use, share: share, in: self)
    }

    /// Calls `body` periodically while memory is short.
    func onPressure(_ body: @escaping @Sendable () -> Void) { state.withLock { $0.onPressure = body } }

    fileprivate func claim(_ bytes: Int, for use: Use, share: MemoryShare?, holding held: Int) -> Bool {
        state.withLock { state in
            let waiting = held > 0 ? Obstacles() : state.obstacles(for: use)
            let full = share?.exceeded(by: bytes, for: use, holding: held)
            // A client that has used up its own share must not get others disconnected.
            if let share, full === share || waiting.fullShares.contains(ObjectIdentifier(share)) { return false }
            let isNext = waiting.next == nil && share?.isCovered(by: waiting.fullShares) != true
            if isNext, full == nil, state.claim(bytes, for: use, share: share, holding: held) { return true }
            state.isShort = true
            schedulePressure(&state)
            return false
        }
    }

    fileprivate func adjust(by bytes: Int, for use: Use, share: MemoryShare?) {
        update { $0.add(bytes, for: use, share: share) }
    }

    private func update(_ change: (inout State) -> Void) {
        let granted = state.withLock { state in
            change(&state)
            let granted = state.removeGrantedWaiters()
            if state.total > limit { state.isShort = true }
            if state.isShort || state.waiters.contains(where: { !$0.isEmpty }) { schedulePressure(&state) }
            return granted
        }
        for waiter in granted {
            queue.async {
                waiter.completion(MemoryReservation(waiter.bytes, for: waiter.use, share: waiter.share, in: self))
            }
        }
    }

    private func schedulePressure(_ state: inout State) {
        guard !state.isPressureScheduled else { return }
        state.isPressureScheduled = true
        queue.asyncAfter(deadline: .now() + Self.pressureInterval) { [self] in reportPressure() }
    }

    private func reportPressure() {
        let now = MonotonicInstant.now
        var expired: [Waiter] = []
        var wasShort = false
        update { state in
            wasShort = state.isShort
            state.isShort = false
            state.isPressureScheduled = false
            expired = state.waiters.joined().filter { $0.deadline <= now }
            for use in state.waiters.indices { state.waiters[use].removeAll { $0.deadline <= now } }
        }
        for waiter in expired { waiter.completion(nil) }
        if wasShort { state.withLock { $0.onPressure }?() }
    }
}

/// A part of a ``MemoryBudget``, released with the last reference. Clients that share bytes share their reservation.
package final class MemoryReservation: Sendable {
    let use: MemoryBudget.Use
    private let budget: MemoryBudget
    private let share: MemoryShare?
    private let bytes: Atomic<Int>

    fileprivate init(_ bytes: Int, for use: MemoryBudget.Use, share: MemoryShare?, in budget: MemoryBudget) {
        self.share = share
        self.budget = budget
        self.use = use
        self.bytes = Atomic(bytes)
    }

    deinit { budget.adjust(by: -bytes.value, for: use, share: share) }

    /// Raises the reservation to at least `total` bytes. Returns false if they are not available now.
    package func grow(to total: Int) -> Bool {
        let held = bytes.value
        guard total > held else { return true }
        guard budget.claim(total - held, for: use, share: share, holding: held) else { return false }
        bytes.add(total - held)
        return true
    }

    /// Replaces an estimate with the size that was allocated, even if that exceeds the budget.
    package func correct(to total: Int) {
        budget.adjust(by: total - bytes.exchange(total, ordering: .relaxed), for: use, share: share)
    }
}
