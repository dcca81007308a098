import TandemClient
import TandemCommandSupport

// Resumes reading after messages that are no longer retained.
extension Receive {
    /// Reports the missing messages on standard error.
    ///
    /// - Returns: the id after which the retained messages begin.
    /// - Throws: `error`, unless it is `no-longer-kept`.
    func passGap(_ error: TandemError, with client: TandemClient) async throws -> UInt64 {
        guard let problem = error.problem, problem.name == "no-longer-kept" else { throw error }
        let place =
            if let first = problem.firstId { first - 1 } else { try await client.latestID(matching: filter) }
        let what =
            if after.id > place {
                "id \(after.id) is beyond the end of the log: it was lost, or is a time, which needs --since"
            } else if place == 0 {
                "the last message was lost"
            } else {
                "messages up to \(place) are no longer retained"
            }
        StandardError.write("tandem: \(what); continuing with the next message")
        return place
    }
}
