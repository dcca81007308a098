/// The id of an event in a stream: the message's id, plus the epoch unless it is the first. The epoch is needed because
/// a forced promotion can reuse ids.
package struct EventID: Hashable, Sendable, LosslessStringConvertible {
    package var message: UInt64
    package var epoch: UInt64

    package init(_ message: UInt64, epoch: UInt64 = 0) {
        (self.message, self.epoch) = (message, epoch)
    }

    package init?(_ description: String) {
        let parts = description.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, let message = UInt64(decimalDigits: parts[0]), message <= UInt64(Int64.max),
            let epoch = parts.count == 2 ? UInt64(decimalDigits: parts[1]) : 0
        else { return nil }
        self.init(message, epoch: epoch)
    }

    package var description: String { epoch == 0 ? "\(message)" : "\(message).\(epoch)" }

    /// The id after which to resume in this log. An id from an earlier epoch is capped at the fork, because later ids
    /// were reused. Line streams carry no epoch, so their ids are assumed to be current.
    func place(in form: StreamFormat, of view: LogView) -> UInt64 {
        guard epoch < view.epoch, form == .events || epoch > 0 else { return message }
        return min(message, view.fork)
    }
}
