extension ConnectionLoop {
    /// Called just before the library rejects a malformed request with an HTML response. The library does not identify
    /// the connection. If exactly one connection can be at fault, it gets this server's refusal instead. Otherwise, the
    /// HTML is sent, and no other connection is affected.
    func expectLibraryRefusal(status: Int, isAboutChunks: Bool) {
        guard let connection = connectionAtFault(status: status, isAboutChunks: isAboutChunks),
            !connection.hasSentRefusal
        else { return }
        switch status {
        case 413: turnAway(connection, .bodyTooLarge(limit: environment.bodyBytesMax))
        case 431: turnAway(connection, .headersTooLarge)
        case 501: turnAway(connection, .unsupportedTransferEncoding)
        case _ where isAboutChunks: turnAway(connection, .badRequest("The chunked body is malformed."))
        default:
            // The library's version decides which of these headers it checks itself.
            let detail = "The server can't parse the request. Check its Host, Content-Length and Transfer-Encoding."
            turnAway(connection, .badRequest(detail))
        }
    }

    /// Refuses an upload with a chunk line that does not fit in the library's buffer. 0.9.75 then polls the connection
    /// forever without reading it. 1.0.1 queues an error, but never sends it.
    func refuseStuckUpload(on connection: Connection) {
        turnAway(connection, .badRequest("A chunk's size line is too long. Omit its extensions and leading zeros."))
    }

    private func connectionAtFault(status: Int, isAboutChunks: Bool) -> Connection? {
        // Include connections that were already refused, because the library may still be reading them.
        let candidates = slots.all.filter { !($0.awaitsHead && $0.hasAwaitedMemory) }
        if isAboutChunks { return candidates.filter(\.isReceiving).only }
        // The library passes a valid head to `headArrived` at once, so a complete head that still waits is malformed.
        if let whole = candidates.first(where: { $0.awaitsHead && $0.library.hasWholeHead }) { return whole }
        // A 431 is caused by the headers or trailers of a known request. A 400 may also be caused by a request line,
        // which the library does not report.
        return status == 431 ? candidates.filter { $0.awaitsHead || $0.isReceiving }.only : nil
    }
}

extension Array {
    /// The element if there is exactly one.
    fileprivate var only: Element? { count == 1 ? first : nil }
}
