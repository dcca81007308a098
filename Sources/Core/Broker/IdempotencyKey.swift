/// A client's identifier for a write, which allows retries without storing the write twice.
package struct IdempotencyKey: Hashable, Sendable {
    /// The owner of the key. The same text from a different owner is a different key. Empty if the client is not
    /// authenticated.
    package let scope: String
    /// Visible ASCII characters and spaces, so that equal texts have equal bytes.
    package let text: String

    /// The maximum size of `text` and of `scope`, in bytes.
    package static let bytesMax = 255
    /// How many of the latest keys a cluster remembers.
    package static let rememberedCount: Int = 1_000_000

    /// The scope of the IDs of webhook deliveries. No token's owner has a slash, so a client can't occupy such a key.
    package static let hookScope = "/hooks"

    /// Returns nil if the text is empty, too long, or has anything but visible ASCII characters and spaces.
    package init?(_ text: String, scope: String = "") {
        let isVisible: (UInt8) -> Bool = { (0x20...0x7E).contains($0) }
        guard (1...Self.bytesMax).contains(text.utf8.count), scope.utf8.count <= Self.bytesMax,
            text.utf8.allSatisfy(isVisible), scope.utf8.allSatisfy(isVisible)
        else { return nil }
        self.scope = scope
        self.text = text
    }
}

/// A write's key as the log stores it, in the write's first message.
package struct StoredKey: Hashable, Sendable {
    package var key: IdempotencyKey
    /// How many messages were written under the key.
    package var count: UInt32

    package init(key: IdempotencyKey, count: UInt32) {
        self.key = key
        self.count = count
    }
}
