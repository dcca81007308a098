import TandemBroker
import TandemRaft

/// The condition of a simulated send: the recipient's last message must have this ID, or 0 if it has none.
package struct LastMessageCondition: Hashable, Sendable {
    package var recipient: String
    package var lastID: UInt64
}

extension [Entry] {
    /// The ID of the last message to a recipient in a log that starts at index 1; 0 if there is none.
    ///
    /// Tolerance: expired and removed messages count too, because the simulator does not run the server's readers.
    func lastMessage(to recipient: String, through index: UInt64) -> UInt64 {
        let name = ArraySlice(recipient.utf8)
        let last: Entry? = prefix(Int(index)).last { $0.kind == .command && Command.recipient(of: $0.payload) == name }
        return last?.index.rawValue ?? 0
    }
}
