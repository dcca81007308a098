/// The result of counting the messages of a query with a bounded amount of work.
package struct MessageCount: Hashable, Sendable {
    package var count: Int
    /// The query has no message up to this id.
    package var emptyThrough: UInt64
    /// The last id that was checked, if the work ran out before the query's end and its limit.
    package var stoppedAt: UInt64?

    package init(_ count: Int, emptyThrough: UInt64, stoppedAt: UInt64? = nil) {
        self.count = count
        self.emptyThrough = emptyThrough
        self.stoppedAt = stoppedAt
    }
}
