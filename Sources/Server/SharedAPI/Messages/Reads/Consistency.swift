/// The consistency level that a client requests for a read.
package enum Consistency: String, CaseIterable, Sendable {
    /// The read includes everything acknowledged before it began.
    case linearizable
    /// The read returns this node's applied state immediately, with or without a primary.
    case stale
}

/// The consistency that a read actually had, reported in the `Consistency` header.
package enum ConsistencyReport: Hashable, Sendable {
    case linearizable
    /// - Parameter age: milliseconds since the node last heard from a primary; nil if it never has.
    case stale(applied: UInt64, age: Int?)
    /// The read has messages in order and without gaps, but may lack the latest ones.
    case prefix

    var isStale: Bool { if case .stale = self { true } else { false } }

    var fieldValue: String {
        switch self {
        case .linearizable: "linearizable"
        case .prefix: "prefix"
        case .stale(let applied, let age): "stale; applied=\(applied)" + (age.map { "; age=\($0)" } ?? "")
        }
    }
}
