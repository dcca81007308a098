import CTandemGnuTLS

/// The server side of a TLS connection on a non-blocking socket, which the caller owns.
// One thread uses a session at a time: first a handshake thread, then a connection loop.
package final class TLSSession: @unchecked Sendable {
    /// Whether the handshake succeeds only with a peer's certificate.
    package let requiresPeer: Bool
    private let identity: TLSIdentity
    private let pointer: OpaquePointer

    /// The first byte of every TLS connection.
    package static let firstByte: UInt8 = 22

    /// The server name that a ClientHello requests, or "" if it has none. Nil if the message is incomplete.
    package static func serverName(inHello bytes: ArraySlice<UInt8>) -> String? {
        var name = [CChar](repeating: 0, count: Int(CGNUTLS_NAME_BYTES))
        guard bytes.withUnsafeBufferPointer({ cgnutls_hello_name($0.baseAddress, $0.count, &name) }) else { return nil }
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    init?(socket: Int32, identity: TLSIdentity, requiresPeer: Bool) {
        let clientName = requiresPeer ? TLSName.peer : nil
        guard let pointer = cgnutls_session_new(identity.pointer, socket, clientName) else { return nil }
        self.pointer = pointer
        self.identity = identity
        self.requiresPeer = requiresPeer
    }

    deinit { cgnutls_session_free(pointer) }

    package var isHandshaking: Bool { cgnutls_session_state(pointer) == CGNUTLS_HANDSHAKING }
    /// Whether the client has finished sending. It may still read.
    package var hasEnded: Bool { cgnutls_session_state(pointer) == CGNUTLS_ENDED }
    package var hasFailed: Bool { cgnutls_session_state(pointer) == CGNUTLS_FAILED }
    /// Whether encrypted bytes are waiting for ``flush()``.
    package var hasUnsent: Bool { cgnutls_session_has_unsent(pointer) }
    package var hasPlaintext: Bool { withPlaintext { !$0.isEmpty } }

    /// Reads the socket once, continues the handshake, and decrypts every complete record.
    package func receive() { cgnutls_session_receive(pointer) }

    /// Lends the decrypted bytes that have not been consumed.
    package func withPlaintext<Result>(_ body: (UnsafeBufferPointer<UInt8>) -> Result) -> Result {
        var count = 0
        let start = cgnutls_session_plaintext(pointer, &count)
        return body(UnsafeBufferPointer(start: start, count: count))
    }

    /// Removes up to `count` decrypted bytes.
    package func consume(_ count: Int) { cgnutls_session_consume(pointer, count) }

    /// Encrypts all bytes, and sends as many as the socket accepts.
    package func send(_ bytes: ArraySlice<UInt8>) {
        bytes.withUnsafeBufferPointer { cgnutls_session_send(pointer, $0.baseAddress, $0.count) }
    }

    /// Tells the client that nothing more will be sent.
    package func finish() { cgnutls_session_finish(pointer) }
    package func flush() { cgnutls_session_flush(pointer) }

    /// Only valid after the handshake.
    func isTrusted(by current: TLSIdentity) -> Bool {
        current === identity || cgnutls_session_is_trusted(pointer, current.pointer)
    }
}
