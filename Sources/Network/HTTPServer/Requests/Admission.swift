/// How a request reached the server.
package enum Transport: Sendable {
    case plain
    /// Plain HTTP from the address of a trusted proxy.
    case proxy
    case tls
    /// TLS with a verified peer certificate.
    case peer
}

/// The application's decision about a request whose body has not been read.
package enum Admission: Sendable {
    /// Reads the body and calls the handler. The value becomes ``Request/attachment``.
    case accept((any AnyObject & Sendable)?)
    /// Like `accept`, but discards the body as it arrives, except for its start.
    case acceptWithoutBody((any AnyObject & Sendable)?)
    /// Discards the body and sends this response instead of calling the handler.
    indirect case refuse(Response)

    var keepsBody: Bool { if case .accept = self { true } else { false } }

    var attachment: (any AnyObject & Sendable)? {
        switch self {
        case .accept(let value), .acceptWithoutBody(let value): value
        case .refuse: nil
        }
    }
}
