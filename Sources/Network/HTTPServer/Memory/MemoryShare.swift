import Synchronization

/// The part of a ``MemoryBudget`` that one client, or a group of clients, may hold for each use.
///
/// A share can always hold one reservation, so that it never excludes a request by its size.
package final class MemoryShare: Sendable {
    /// A share that also counts the reservations of this one.
    let group: MemoryShare?
    private let limit: Int
    /// Changes only under the budget's lock.
    private let used = Mutex<[Int]>(MemoryBudget.Use.allCases.map { _ in 0 })

    package init(limit: Int, group: MemoryShare? = nil) {
        self.limit = limit
        self.group = group
    }

    package var usedBytes: Int { used.withLock { $0.reduce(0, +) } }

    /// This share or its group, if it has no space for the bytes.
    ///
    /// - Parameter held: the current size of the reservation that is growing.
    func exceeded(by bytes: Int, for use: MemoryBudget.Use, holding held: Int = 0) -> MemoryShare? {
        let current = used.withLock { $0[use.rawValue] }
        guard current == held || current + bytes <= limit else { return self }
        return group?.exceeded(by: bytes, for: use, holding: held)
    }

    func add(_ bytes: Int, for use: MemoryBudget.Use) {
        used.withLock { $0[use.rawValue] += bytes }
        group?.add(bytes, for: use)
    }

    func isCovered(by shares: Set<ObjectIdentifier>) -> Bool {
        shares.contains(ObjectIdentifier(self)) || group?.isCovered(by: shares) == true
    }
}

/// The attachment of an ``Admission`` whose request counts towards a share.
package protocol MemoryOwner: AnyObject, Sendable {
    var memoryShare: MemoryShare? { get }
}

extension Request {
    package var memoryShare: MemoryShare? { (attachment as? any MemoryOwner)?.memoryShare }
}

extension Connection {
    var memoryShare: MemoryShare? { (admission?.attachment as? any MemoryOwner)?.memoryShare }
}
