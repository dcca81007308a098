import Messaging

extension DispatchContext {
    /// Whether a worker may get the message. It expires only by the trusted time.
    func visibility(of message: Message, isDeleted: Bool) -> Visibility {
        Visibility(isDeleted: isDeleted, expires: message.expires, now: trustedNow) {
            isBeyondLimit(message) ? .beyondLimit(isGap: true) : nil
        }
    }
}
