import TandemClient

// Where reading continues if messages are no longer kept.
extension Receive {
    /// Says on standard error what is missing.
    ///
    /// - Returns: the id after which the kept messages begin.
    /// - Throws: the error, if it is another one.
    func passGap(_ error: TandemError, with client: TandemClient) async throws -> UInt64 {
        guard let problem = error.problem, problem.name == "no-longer-kept" else { throw error }
        let place =
            if let first = problem.firstId { first - 1 } else { try await client.latestID(recipient: to, sender: from) }
        let what = place == 0 ? "the last message was lost" : "messages up to \(place) are no longer retained"
        StandardError.write("tandem: \(what); continuing with the next message")
        return place
    }
}
