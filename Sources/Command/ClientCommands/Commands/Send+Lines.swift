import TandemClient
import TandemCommandSupport

/// `tandem send` with standard input.
extension Send {
    func sendLines(with client: TandemClient) async throws {
        if StandardInput.isTerminal { StandardError.write("Enter one message per line. Press Ctrl-D to finish.") }
        var tally = LineTally(keepGoing: keepGoing)
        if !keepGoing, let line = try StandardInput.firstUnreadableLine() { try tally.failed(line.failure, line) }
        var progress = SendProgress()
        defer { progress.finish() }
        let interrupted = InterruptedSend()
        let signals = StopSignals(leavingIgnored: true) { interrupted.end(by: $0) }
        defer { withExtendedLifetime(signals) {} }
        var input = StandardInput()
        var batch = LineBatch()
        var messages = MessageInput(isJSON: json, sender: from, recipient: to, expires: expires)
        var expired = 0
        var count = 0
        var isAtEnd = false
        while !isAtEnd {
            let lines = try input.next()
            isAtEnd = lines == nil
            // If one line is not UTF-8, send no line of this chunk, because they probably all have the wrong encoding.
            if !keepGoing, let line = lines?.first(where: \.isUnreadable) { try tally.failed(line.failure, line) }
            let items = messages.read(lines)
            while !messages.warnings.isEmpty { StandardError.write(messages.warnings.removeFirst()) }
            for (line, result) in items {
                count += 1
                let message: OutgoingMessage
                do throws(CommandFailure) {
                    message = applyingOptions(to: try result.get())
                } catch {
                    try await send(&batch, with: client, &tally, &progress, &expired, interrupted)
                    try tally.failed(error, line)
                    interrupted.refused()
                    continue
                }
                if !batch.hasSpace(for: message) {
                    try await send(&batch, with: client, &tally, &progress, &expired, interrupted)
                }
                batch.add(message, of: line, key: idempotencyKey.map { "\($0):\(count)" })
            }
            try await send(&batch, with: client, &tally, &progress, &expired, interrupted)
            guard !messages.isOverfull else {
                throw CommandFailure(status: .refused, message: "a JSON value is too large; write one message per line")
            }
        }
        if expired > 0 { StandardError.write("Expired messages skipped: \(expired).") }
        try tally.finish()
    }

    /// Sends all buffered lines, in as many requests as necessary.
    private func send(
        _ batch: inout LineBatch,
        with client: TandemClient,
        _ tally: inout LineTally,
        _ progress: inout SendProgress,
        _ expired: inout Int,
        _ interrupted: InterruptedSend
    ) async throws {
        while let first = batch.next.first {
            let part = Array(batch.next)
            interrupted.sends(through: part[part.count - 1].line)
            let stored: [Receipt]
            do throws(TandemError) {
                stored = try await send(part.map(\.message), key: first.key, with: client)
            } catch {
                if batch.splits(after: error) { continue }
                // Skip a saved message that has expired since, according to the cluster's clock. A batch that was not
                // split is in doubt, and may have live messages too.
                let hasExpired =
                    error.problem?.field == "expires" && error.problem?.detail?.contains("in the past") == true
                if hasExpired, part.count == 1, json, expires == nil {
                    expired += 1
                    batch.drop(1)
                    continue
                }
                var failure = failure(error, sending: first.message, count: part.count)
                if part.count > 1, failure.status == .uncertain {
                    failure.message +=
                        "\nThe request included everything through \(part[part.count - 1].line.location): either all "
                        + "of it was stored, or none."
                }
                for item in part { try tally.failed(failure, item.line) }
                interrupted.refused()
                batch.drop(part.count)
                continue
            }
            for item in part { tally.sent(item.line) }
            interrupted.sent(through: part[part.count - 1].line)
            try printIDs(of: stored)
            progress.add(stored.count)
            batch.drop(part.count)
        }
    }
}
