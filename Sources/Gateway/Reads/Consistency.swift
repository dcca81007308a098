import Node

/// What a client demands of a read.
enum Consistency: String, CaseIterable, Sendable {
    /// The read includes everything acknowledged before it began.
    case linearizable
    /// The read has what the node asked has applied, at once, with or without a primary.
    case stale
}

/// What a read was in fact: the header field `Consistency`.
enum ConsistencyReport: Hashable, Sendable {
    case linearizable
    /// - Parameter age: milliseconds since the node last heard from a primary; nil if it never has.
    case stale(applied: UInt64, age: Int?)

    static func stale(_ status: ReplicaStatus) -> ConsistencyReport {
        .stale(applied: status.appliedIndex, age: status.sinceLeaderContactMilliseconds)
    }

    var fieldValue: String {
        switch self {
        case .linearizable: "linearizable"
        case .stale(let applied, let age): "stale; applied=\(applied)" + (age.map { "; age=\($0)" } ?? "")
        }
    }
}
