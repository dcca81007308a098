import TandemClient
import TandemCommandSupport

/// `tandem receive --consumer`
extension Receive {
    func printMailbox(_ mailbox: TandemConsumer) async throws {
        var left = limit ?? .max
        var unacknowledged: UInt64?
        while true {
            do {
                if let id = unacknowledged { try await mailbox.ack(through: id) }
                unacknowledged = nil
                guard left > 0 else { return }
                let messages = try await mailbox.unread(
                    limit: min(left, Self.pageSize),
                    wait: .seconds(follow ? 10 : 0)
                )
                // Check for a gap before each ack, because the ack clears the `gap` flag.
                if !follow || !messages.isEmpty { try Self.check(try await mailbox.status()) }
                guard follow || !messages.isEmpty else { return }
                try printLines(messages)
                left = left - messages.count
                unacknowledged = messages.last?.id
            } catch let error as TandemError where follow && [.unavailable, .outcomeUnknown].contains(error.code) {
                try await Task.sleep(for: .milliseconds(200))
            } catch let error as TandemError where left < (limit ?? .max) {
                let advice = "Run the command again to continue. It may repeat the last messages."
                throw CommandFailure(status: .uncertain, message: "\(error.message)\n\(advice)")
            }
        }
    }

    private static func check(_ status: TandemConsumer.Status) throws {
        guard status.leased + status.waiting + status.dead == 0 else {
            throw CommandFailure(
                status: .refused,
                message: "this consumer has leased, waiting or dead messages, which --consumer would acknowledge "
                    + "without printing them. Use tandem work, or read with --to."
            )
        }
        if status.gap { StandardError.write("tandem: retention may have removed unread messages") }
    }
}
