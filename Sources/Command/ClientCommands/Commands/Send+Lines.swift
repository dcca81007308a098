import Glibc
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
        // Report the progress also if the reader of the ids ends, as with `| head`.
        signal(SIGPIPE, SIG_IGN)
        var input = StandardInput()
        var batch = LineBatch()
        var messages = MessageInput(
            isJSON: json,
            sender: from,
            recipient: to,
            expires: expires,
            hasCopies: copies != nil
        )
        var expired = 0
        var count = 0
        var isAtEnd = false
        while !isAtEnd {
            isAtEnd = try !read(&input, into: &messages, &tally)
            while let (line, result) = messages.next() {
                while !messages.warnings.isEmpty { StandardError.write(messages.warnings.removeFirst()) }
                count += 1
                if let warning = lineKeys?.warning(atMessage: count) { StandardError.write(warning) }
                let message: OutgoingMessage
                do throws(CommandFailure) {
                    message = addingKey(to: applyingOptions(to: try result.get()), number: count)
                } catch {
                    try await send(&batch, with: client, &tally, &progress, &expired, interrupted)
                    try tally.failed(error, line)
                    interrupted.refused()
                    continue
                }
                if !batch.hasSpace(for: message) {
                    try await send(&batch, with: client, &tally, &progress, &expired, interrupted)
                }
                batch.add(message, of: line)
            }
            try await send(&batch, with: client, &tally, &progress, &expired, interrupted)
            guard !messages.isOverfull else {
                throw CommandFailure(status: .refused, message: "a JSON value is too large; write one message per line")
            }
        }
        if expired > 0 { StandardError.write("Expired messages skipped: \(expired).") }
        try tally.finish()
    }

    private var lineKeys: LineKeys? { idempotencyKey.map(LineKeys.init) }

    /// Adds the key that `--idempotency-key` gives the message with this number.
    private func addingKey(to message: OutgoingMessage, number: Int) -> OutgoingMessage {
        guard let lineKeys else { return message }
        var message = message
        message.key = lineKeys.key(ofMessage: number)
        return message
    }

    /// Waits for lines. Returns false at the end of the input.
    private func read(_ input: inout StandardInput, into messages: inout MessageInput, _ tally: inout LineTally) throws
        -> Bool
    {
        let lines = try input.next()
        // If one line is not UTF-8, send no line of this chunk, because they probably all have the wrong encoding.
        if !keepGoing, let line = lines?.first(where: \.isUnreadable) { try tally.failed(line.failure, line) }
        messages.add(lines)
        return lines != nil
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
            batch.endLimit(ifDueAt: .now)
            let part = Array(batch.next)
            interrupted.sends(through: part[part.count - 1].line)
            let stored: [Receipt]
            do throws(TandemError) {
                stored = try await send(part.map(\.message), key: first.message.key, with: client)
            } catch {
                if json, expires == nil, case let count = batch.dropExpired(after: error), count > 0 {
                    expired += count
                    continue
                }
                if let duration = batch.beginLimit(after: error, now: .now) {
                    StandardError.write(
                        "Batches are rate limited. Sending one line at a time for \(duration.shortForm)."
                    )
                    continue
                }
                if batch.splits(after: error) { continue }
                var failure = failure(error, sending: first.message, count: part.count)
                if let lineKeys { failure.message = lineKeys.explanation(of: error, from: failure.message) }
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
            try printIDs(of: stored) { interrupted.report() }
            progress.add(stored.count)
            batch.drop(part.count)
        }
    }
}
