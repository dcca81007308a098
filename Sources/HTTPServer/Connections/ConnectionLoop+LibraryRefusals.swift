extension ConnectionLoop {
    /// Handles a fault that the library found in a request. The library does not say which connection it is, and will
    /// send HTML once this returns. If only one connection can be meant, its client gets a refusal of ours instead.
    /// Otherwise the HTML is sent, and nobody else is harmed.
    func libraryIsToRefuse(status: Int, isAboutChunks: Bool) {
        guard let connection = connectionAtFault(status: status, isAboutChunks: isAboutChunks),
            !connection.hasLastWords
        else { return }
        switch status {
        case 413: turnAway(connection, .bodyTooLarge(limit: environment.bodyBytesMax))
        case 431: turnAway(connection, .headersTooLarge)
        default:
            let part = isAboutChunks ? "The chunked body is malformed." : "Content-Length is not a number."
            turnAway(connection, .badRequest(part))
        }
    }

    private func connectionAtFault(status: Int, isAboutChunks: Bool) -> Connection? {
        // Also those that were refused already: the library may go on reading them.
        let candidates = slots.all.filter { !($0.awaitsHead && $0.hasAwaitedMemory) }
        if isAboutChunks { return candidates.filter(\.isReceiving).only }
        // A complete head is passed to `headArrived` at once, unless the library failed on it.
        if let whole = candidates.first(where: { $0.awaitsHead && $0.library.hasWholeHead }) { return whole }
        // A 431 means headers that exceed the library's memory, in a request whose target is known, or after its
        // chunks. A 400 may also concern a request line, of which the library reports nothing.
        return status == 431 ? candidates.filter { $0.awaitsHead || $0.isReceiving }.only : nil
    }
}

extension Array {
    /// The element if there is exactly one.
    fileprivate var only: Element? { count == 1 ? first : nil }
}
