package import TandemBroker
package import TandemMessageQueries
import TandemRaft
import TandemStateMachine
import TandemStorage

extension MessageReader {
    /// Finds the last id before the first message at or after `moment`.
    package func place(
        before moment: Timestamp,
        through index: UInt64,
        completion: @escaping @Sendable (Result<UInt64, ReadFailure>) -> Void
    ) {
        read(completion) { [self] in
            let contents = try snapshot().contents
            let last = min(index, log.summary.last.index.rawValue)
            return try contents.place(before: moment, through: last, in: log)
        }
    }
}
