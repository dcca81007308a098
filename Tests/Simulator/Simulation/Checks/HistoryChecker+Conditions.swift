// Checks that each conditional send took effect at one position of the log. `checkOrder` relates that position to the
// time of the request.
extension HistoryChecker {
    /// A stored send directly follows the message that it names. A refusal names another message of the recipient.
    func check(_ condition: LastMessageCondition, of number: Int, _ operation: ClientOperation) -> [Violation] {
        let expected: UInt64 = condition.lastID
        if let first = firstID(of: number) {
            let last: UInt64 = lastMessage(condition.recipient, first - 1)
            guard last != expected else { return [] }
            return [violation(.conditionIgnored, "operation \(number) requires \(expected), but follows \(last)")]
        }
        guard case .lastDiffers(let reported) = operation.outcome else { return [] }
        guard reported == expected || lastMessage(condition.recipient, reported) != reported else { return [] }
        return [violation(.wronglyRefused, "operation \(number) requires \(expected), and was told \(reported)")]
    }

    /// A refusal sees every message that was known when its send began.
    func checkRefusal(of number: Int, _ operation: ClientOperation, known: UInt64) -> [Violation] {
        guard let condition = operation.condition, case .lastDiffers(let reported) = operation.outcome else {
            return []
        }
        let last: UInt64 = lastMessage(condition.recipient, known)
        guard reported < last else { return [] }
        return [violation(.staleRead, "operation \(number) was told \(reported) when \(last) was known")]
    }
}
