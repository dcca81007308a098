// The Swift wrapper around libnats.
import CTandemNATS
import Glibc

/// A message from NATS, valid only during the callback.
struct NATSMessage {
    fileprivate let raw: OpaquePointer

    var subject: String { natsMsg_GetSubject(raw).map { String(cString: $0) } ?? "" }
    var reply: String? { natsMsg_GetReply(raw).map { String(cString: $0) } }
    var hasNoResponders: Bool { natsMsg_IsNoResponders(raw) }

    var data: [UInt8] {
        Array(UnsafeRawBufferPointer(start: natsMsg_GetData(raw), count: Int(natsMsg_GetDataLength(raw))))
    }

    func header(_ name: String) -> String? {
        var value: UnsafePointer<CChar>?
        return natsMsgHeader_Get(raw, name, &value) == NATS_OK ? value.map { String(cString: $0) } : nil
    }
}

/// A connection that reconnects by itself. Its calls may block while a server is stuck.
// libnats locks the connection in every call.
final class NATSConnection: @unchecked Sendable {
    enum Event {
        case disconnected
        case reconnected
        /// The connection is permanently closed.
        case closed(reason: String)
        case error(String)
    }

    enum ConnectError: Error {
        case unreachable(reason: String)
        case rejected(SetupError)

        var reason: String {
            switch self {
            case .unreachable(let reason): reason
            case .rejected(let error): error.description
            }
        }
    }

    // libnats locks the subscription in every call.
    struct Subscription: @unchecked Sendable {
        fileprivate let raw: OpaquePointer

        func cancel() { natsSubscription_Destroy(raw) }
    }

    typealias Receiver = @Sendable (NATSMessage) -> Void

    private final class Listener<Value> {
        let receive: @Sendable (Value) -> Void

        init(_ receive: @escaping @Sendable (Value) -> Void) { self.receive = receive }
    }

    private let raw: OpaquePointer

    /// Connects.
    ///
    /// - Parameter receive: called on the library's threads.
    init(_ settings: NATSSettings, receive: @escaping @Sendable (Event) -> Void) throws(ConnectError) {
        var (options, connection): (OpaquePointer?, OpaquePointer?)
        guard natsOptions_Create(&options) == NATS_OK, let options else { throw .unreachable(reason: Self.lastError) }
        defer { natsOptions_Destroy(options) }
        do { try Self.secure(options, with: settings) } catch { throw .rejected(error) }
        let listener = Unmanaged.passRetained(Listener(receive))
        Self.configure(options, listener: listener.toOpaque())
        let status = natsConnection_Connect(&connection, options)
        guard status == NATS_OK, let connection else {
            listener.release()
            throw Self.failure(status, settings)
        }
        raw = connection
    }

    // The listener stays allocated, because the library may still have callbacks queued.
    deinit { natsConnection_Destroy(raw) }

    private static func secure(_ options: OpaquePointer, with settings: NATSSettings) throws(SetupError) {
        func check(_ status: natsStatus, _ option: String) throws(SetupError) {
            guard status == NATS_OK else { throw SetupError("can't use \(option) (\(lastError)): check its value") }
        }
        let copies = settings.urls.map { strdup($0) }
        defer { for copy in copies { free(copy) } }
        var urls = copies.map { UnsafePointer($0) }
        try check(natsOptions_SetServers(options, &urls, Int32(urls.count)), "--nats")
        if let file = settings.credentialsFile {
            guard access(file, R_OK) == 0 else { throw SetupError("can't read \(file): check --nats-creds") }
            try check(natsOptions_SetUserCredentialsFromFiles(options, file, nil), "--nats-creds")
        }
        guard settings.usesTLS else { return }
        try check(natsOptions_SetSecure(options, true), "TLS")
        if let file = settings.authoritiesFile {
            try check(natsOptions_LoadCATrustedCertificates(options, file), "--nats-ca")
        }
        if let (chain, key) = settings.clientCertificate {
            try check(natsOptions_LoadCertificatesChain(options, chain, key), "--nats-cert and --nats-key")
        }
    }

    private static func configure(_ options: OpaquePointer, listener: UnsafeMutableRawPointer) {
        natsOptions_SetName(options, "tandem-gateway")
        natsOptions_UseGlobalMessageDelivery(options, true)
        natsOptions_SetMaxReconnect(options, -1)
        natsOptions_SetReconnectWait(options, 250)
        // A stuck server is abandoned after a few seconds.
        natsOptions_SetPingInterval(options, 1000)
        natsOptions_SetMaxPingsOut(options, 3)
        natsOptions_SetWriteDeadline(options, 4000)
        natsOptions_SetDisconnectedCB(options, { NATSConnection.report(.disconnected, to: $1) }, listener)
        natsOptions_SetReconnectedCB(options, { NATSConnection.report(.reconnected, to: $1) }, listener)
        let closed: natsConnectionHandler = { connection, listener in
            NATSConnection.report(.closed(reason: NATSConnection.lastError(of: connection)), to: listener)
        }
        let failed: natsErrHandler = { connection, _, status, listener in
            NATSConnection.report(.error(NATSConnection.lastError(of: connection, status)), to: listener)
        }
        natsOptions_SetClosedCB(options, closed, listener)
        natsOptions_SetErrorHandler(options, failed, listener)
    }

    private static func report(_ event: Event, to listener: UnsafeMutableRawPointer?) {
        if let listener { Unmanaged<Listener<Event>>.fromOpaque(listener).takeUnretainedValue().receive(event) }
    }

    private static func failure(_ status: natsStatus, _ settings: NATSSettings) -> ConnectError {
        let remedy: String
        switch status {
        case NATS_ERR where lastError.lowercased().contains("connections exceeded"):
            return .unreachable(reason: "\(lastError); raise max_connections in NATS")
        // A server that is full or stops closes the connection during the handshake, after an error in plain text.
        case NATS_SSL_ERROR where lastError.contains(#/unexpected eof|wrong version number|\(null\)/#):
            return .unreachable(reason: "\(lastError); check max_connections in NATS")
        case NATS_CONNECTION_AUTH_FAILED, NATS_NOT_PERMITTED:
            remedy = "check --nats-creds, or the credentials in --nats"
        case NATS_SSL_ERROR: remedy = "check --nats-ca, the host names in --nats, and --nats-cert if NATS requires one"
        case NATS_SECURE_CONNECTION_REQUIRED: remedy = "use a tls:// URL in --nats"
        case NATS_SECURE_CONNECTION_WANTED: remedy = "enable TLS in NATS, or use a nats:// URL without --nats-ca"
        case NATS_INVALID_ARG, NATS_ERR: remedy = "check --nats and --nats-creds"
        // With TLS 1.3, a server rejects a client certificate after the handshake, so the connection just breaks.
        case NATS_IO_ERROR where settings.usesTLS, NATS_PROTOCOL_ERROR where settings.usesTLS:
            return .unreachable(reason: "\(lastError); if NATS verifies clients, check --nats-cert")
        default: return .unreachable(reason: lastError)
        }
        return .rejected(SetupError("can't connect to NATS at \(settings.servers) (\(lastError)): \(remedy)"))
    }

    /// The calling thread's last libnats error, without the library's source location.
    private static var lastError: String {
        let text = nats_GetLastError(nil).map { String(cString: $0) } ?? "unknown error"
        return text.replacing(#/^\(\w+\.c:\d+\): /#, with: "")
    }

    private static func lastError(of connection: OpaquePointer?, _ status: natsStatus = NATS_CONNECTION_CLOSED)
        -> String
    {
        var text: UnsafePointer<CChar>?
        natsConnection_GetLastError(connection, &text)
        let reason = text.map { String(cString: $0) } ?? ""
        return reason.isEmpty ? String(cString: natsStatus_GetText(status)) : reason
    }

    /// Nil unless the connection is permanently closed.
    var closeReason: String? { natsConnection_IsClosed(raw) ? Self.lastError(of: raw) : nil }

    /// The `max_payload` of the server or the account, for the headers and the data together.
    var payloadBytesMax: Int { Int(natsConnection_GetMaxPayload(raw)) }

    /// - Returns: false if the library did not accept the message, so that nothing was sent.
    func publish(_ data: [UInt8], to subject: String, replyTo reply: String?, headers: [(String, String)]) -> Bool {
        // Fail while disconnected, because the library would buffer the message until it has reconnected.
        guard natsConnection_Status(raw) == NATS_CONN_STATUS_CONNECTED else { return false }
        var message: OpaquePointer?
        let created = data.withUnsafeBytes { bytes in
            natsMsg_Create(&message, subject, reply, bytes.bindMemory(to: CChar.self).baseAddress, Int32(bytes.count))
        }
        defer { natsMsg_Destroy(message) }
        guard created == NATS_OK, headers.allSatisfy({ natsMsgHeader_Set(message, $0, $1) == NATS_OK }) else {
            return false
        }
        // Only an oversized message was certainly not sent. After any other error, it may have been written.
        return natsConnection_PublishMsg(raw, message) != NATS_MAX_PAYLOAD
    }

    /// Sends buffered data now instead of a millisecond later, and waits briefly for the server.
    func flush() { natsConnection_FlushTimeout(raw, 5) }

    /// Waits until the library has processed what the server sent so far, or for a second.
    func awaitServer() { natsConnection_FlushTimeout(raw, 1000) }

    /// - Parameter receive: called on the one thread that delivers the messages of all subscriptions.
    func subscribe(to subject: String, receive: @escaping Receiver) -> Subscription? {
        var subscription: OpaquePointer?
        let deliver: natsMsgHandler = { _, _, message, listener in
            guard let message, let listener else { return }
            Unmanaged<Listener<NATSMessage>>.fromOpaque(listener).takeUnretainedValue().receive(
                NATSMessage(raw: message)
            )
            natsMsg_Destroy(message)
        }
        let release: natsOnCompleteCB = { listener in
            if let listener { Unmanaged<Listener<NATSMessage>>.fromOpaque(listener).release() }
        }
        let listener = Unmanaged.passRetained(Listener(receive)).toOpaque()
        guard natsConnection_Subscribe(&subscription, raw, subject, deliver, listener) == NATS_OK else {
            release(listener)
            return nil
        }
        natsSubscription_SetOnCompleteCB(subscription, release, listener)
        return subscription.map(Subscription.init)
    }
}
