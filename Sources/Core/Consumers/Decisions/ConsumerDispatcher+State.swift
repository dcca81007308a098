import Messaging

// The lookups that each job needs. Calling a method on `state` directly makes the compiler copy all of its tables,
// which costs 3% of a job.
extension ConsumerDispatcher {
    subscript(name: ExactText) -> Consumer? { Self.inPlace(&state) { $0[name] } }

    func withCounts(_ consumer: Consumer) -> Consumer { Self.inPlace(&state) { $0.withCounts(consumer) } }

    func frontier(of consumer: Consumer) -> UInt64 { Self.inPlace(&state) { $0.frontier(of: consumer) } }

    func unreadAfter(_ consumer: Consumer) -> UInt64 { Self.inPlace(&state) { $0.unreadAfter(consumer) } }

    @inline(never)
    private static func inPlace<Value>(_ state: inout ConsumerState, _ read: (borrowing ConsumerState) -> Value)
        -> Value
    {
        read(state)
    }
}
