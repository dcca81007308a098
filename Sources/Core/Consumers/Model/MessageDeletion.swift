package import TandemBroker

/// A stored message to delete.
package struct MessageDeletion: Sendable {
    package let id: UInt64
    let envelope: Envelope
    /// If set, the message is deleted only once the trusted time has reached this, and counts as expired.
    let expires: Timestamp?

    package init(_ message: Message, expires: Timestamp? = nil) {
        id = message.id
        envelope = message.envelope
        self.expires = expires
    }
}
