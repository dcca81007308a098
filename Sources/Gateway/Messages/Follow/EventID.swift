/// The id of an event in a stream: a message's id, and the epoch unless it is the first. After an operator has let a
/// node go on alone, ids may be used again.
struct EventID: Hashable, Sendable, LosslessStringConvertible {
    var message: UInt64
    var epoch: UInt64

    init(_ message: UInt64, epoch: UInt64 = 0) {
        (self.message, self.epoch) = (message, epoch)
    }

    init?(_ description: String) {
        let parts = description.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count <= 2, let message = UInt64(decimalDigits: parts[0]), message <= UInt64(Int64.max),
            let epoch = parts.count == 2 ? UInt64(decimalDigits: parts[1]) : 0
        else { return nil }
        self.init(message, epoch: epoch)
    }

    var description: String { epoch == 0 ? "\(message)" : "\(message).\(epoch)" }

    /// Where to continue in this log. Messages after the fork of a later epoch were lost, and others
    /// have their ids. Lines don't show an epoch, so the id of a line counts as one of the current epoch.
    func place(in form: StreamFormat, of view: LogView) -> UInt64 {
        guard epoch < view.epoch, form == .events || epoch > 0 else { return message }
        return min(message, view.fork)
    }
}
