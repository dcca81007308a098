package import TandemBroker
package import TandemMessageQueries
import TandemStateMachine

extension MessageReader {
    /// Compares messages with those that are stored under their keys, even if these have expired or were deleted.
    package func compare(
        _ repeats: [RepeatedMessage],
        completion: @escaping @Sendable (Result<RepeatedMessage.Verdict, ReadFailure>) -> Void
    ) {
        read(completion) { [self] in try snapshot().contents.compare(repeats, in: log) }
    }
}
