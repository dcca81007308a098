import TandemBroker
import TandemSecurity

/// A bounded table of the consumers or hooks that have their own statistics. While it is full, a holder's new entry
/// replaces one of the holder that has the most, so that no application can keep the others out.
struct MonitoringSlots<Value: Sendable>: Sendable {
    static var capacity: Int { 500 }

    private(set) var values: [ExactText: Value] = [:]
    /// The names in the order of their insertion. The holder is nil for work without a token.
    private var namesByHolder: [String?: [ExactText]] = [:]

    var isFull: Bool { values.count == Self.capacity }

    /// Changes an entry in place. Returns nil if there is none.
    mutating func update<Result>(_ name: ExactText, _ change: (inout Value) -> Result) -> Result? {
        values.index(forKey: name).map { change(&values.values[$0]) }
    }

    /// Adds a missing entry, unless the table is full and the holder has its share.
    mutating func insert(_ value: Value, for name: ExactText, holder: String?) {
        guard values[name] == nil, !isFull || evict(for: holder) else { return }
        values[name] = value
        namesByHolder[holder, default: []].append(name)
    }

    mutating func removeAll(where isRemoved: (ExactText, Value) -> Bool) {
        values = values.filter { !isRemoved($0.key, $0.value) }
        namesByHolder = namesByHolder.mapValues { $0.filter { values[$0] != nil } }.filter { !$0.value.isEmpty }
    }

    mutating func remove(_ name: ExactText) {
        if values[name] != nil { removeAll { other, _ in other == name } }
    }

    private mutating func evict(for holder: String?) -> Bool {
        let own = namesByHolder[holder]?.count ?? 0
        // With a difference of only one, two holders would keep taking the same slot from each other.
        guard let largest = namesByHolder.max(by: { $0.value.count < $1.value.count }), largest.value.count > own + 1,
            let newest = namesByHolder[largest.key]?.popLast()
        else { return false }
        values[newest] = nil
        return true
    }
}

extension TokenClaims {
    /// The token's application. An operator's confined tokens have the same issuer, but belong to different teams.
    var slotHolder: String { prefix?.text ?? issuer }
}
