import TandemClient
import TandemCommandSupport

/// `tandem receive --consumer`
extension Receive {
    func printMailbox(_ mailbox: TandemConsumer) async throws {
        var left = limit ?? .max
        var unacknowledged: UInt64?
        // The position before the latest read. A seek can move it at any time, and no ack may undo that.
        // A seek to this very position changes nothing, so the page in progress counts as its replay.
        var position: UInt64?
        while true {
            do {
                if let id = unacknowledged { position = try await Self.move(mailbox, from: position, to: id) }
                unacknowledged = nil
                guard left > 0 else { return }
                if position == nil { position = try await mailbox.status().after }
                var hasGap = false
                let messages = try await mailbox.unread(
                    limit: min(left, Self.pageSize),
                    wait: .seconds(follow ? 10 : 0),
                    onGap: { _ in hasGap = true }
                )
                if follow, messages.isEmpty { continue }
                let status = try await mailbox.status()
                try Self.check(status)
                // `status.gap` would also count the losses of other recipients.
                if hasGap { StandardError.write("tandem: retention may have removed unread messages") }
                guard !messages.isEmpty else { return }
                guard status.after == position else {
                    position = status.after
                    continue
                }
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

    /// Returns the new position, or nil if another request has moved it first.
    private static func move(_ mailbox: TandemConsumer, from position: UInt64?, to id: UInt64) async throws -> UInt64? {
        do {
            try await mailbox.ack(through: id, from: position)
            return id
        } catch {
            guard error.problem?.name == "position-differs" else { throw error }
            return nil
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
    }
}
