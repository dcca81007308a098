import TandemSecurity

/// Relays data between a client's TLS connection and a socket pair, whose other end libmicrohttpd uses for plain HTTP.
///
/// It reads from one side only after the other side has taken the previous bytes, so backpressure works as without TLS.
final class Tunnel {
    /// Once it can't relay the input, the tunnel discards this many reads and then disconnects the client.
    private static let discardsMax = 32

    let session: TLSSession
    /// The client's TCP socket.
    let outer: Socket
    /// This side of the socket pair.
    let inner: Socket
    private let permit: AddressLimiter.Permit?

    /// Whether libmicrohttpd still has its side of the pair.
    var isAttached = true
    var isClosed = false
    /// Whether the client was still sending when the response ended. Closing then could reset the connection before
    /// the client has read the response.
    private var lingers = false
    private var discards = 0
    /// Whether the server aborted the connection, so that undelivered bytes may be dropped.
    var isAborted = false
    /// The interests that are currently registered with the watcher.
    var watched: (outer: Watcher.Interest?, inner: Watcher.Interest?)
    private var hasInputEnded = false
    private var hasOutputEnded = false
    /// Whether all output, including the TLS close notification, has been written to the socket.
    private(set) var isFlushed = false

    init(_ incoming: IncomingConnection, session: TLSSession, inner: Socket) {
        self.session = session
        self.inner = inner
        outer = incoming.socket
        permit = incoming.permit
    }

    /// What each socket must become ready for before the tunnel can continue.
    var interests: (outer: Watcher.Interest?, inner: Watcher.Interest?) {
        let (hasPlaintext, hasUnsent) = (session.hasPlaintext, session.hasUnsent)
        return (
            Watcher.Interest(reads: !hasPlaintext && !session.hasEnded, writes: hasUnsent),
            Watcher.Interest(reads: !hasUnsent && !hasOutputEnded, writes: hasPlaintext)
        )
    }

    var isDone: Bool {
        session.hasFailed || discards > Self.discardsMax || (isFlushed && !isAttached && (!lingers || session.hasEnded))
    }

    /// Whether the client has sent bytes that were not relayed to the socket pair yet.
    var hasUnreadBytes: Bool { !isClosed && (session.hasPlaintext || outer.hasUnreadBytes) }

    /// Moves bytes from the client to libmicrohttpd.
    func copyInput() {
        if !session.hasPlaintext { session.receive() }
        if let sent = session.withPlaintext(relay) {
            session.consume(sent)
        } else {
            session.consume(.max)
            lingers = true
            discards += 1
        }
        let isInputOver = discards > 0 || (session.hasEnded && !session.hasPlaintext)
        if isInputOver, !hasInputEnded {
            hasInputEnded = true
            inner.shutdownSending()
        }
    }

    /// Returns how many bytes were sent, or nil if they must be discarded. Nothing follows discarded bytes, because
    /// HTTP's framing reveals a missing end, but not a gap.
    private func relay(_ bytes: UnsafeBufferPointer<UInt8>) -> Int? {
        guard !bytes.isEmpty else { return 0 }
        return hasInputEnded ? nil : inner.send(bytes)
    }

    /// Moves bytes from libmicrohttpd to the client.
    func copyOutput(through buffer: inout [UInt8]) {
        session.flush()
        if !session.hasUnsent, !hasOutputEnded {
            switch inner.receive(into: &buffer) {
            case .nothingYet: break
            case .bytes(0), .failed:
                hasOutputEnded = true
                session.finish()
            case .bytes(let count): session.send(buffer[..<count])
            }
        }
        if hasOutputEnded, !session.hasUnsent, !isFlushed {
            isFlushed = true
            outer.shutdownSending()
            if outer.hasUnreadBytes { lingers = true }
        }
    }
}

extension Connection {
    /// Whether the client has sent bytes that libmicrohttpd has not read.
    var hasUnreadBytes: Bool { socket.hasUnreadBytes || tunnel?.hasUnreadBytes == true }

    /// Whether the client would accept more bytes.
    var isWritable: Bool { socket.isWritable || tunnel.map { !$0.isClosed && $0.outer.isWritable } == true }
}
