package import TandemHTTPServer

extension MessageHandler {
    /// Starts a disk read once it has a permit. `read` must release the permit when the read is complete.
    func withPermit(of caller: Caller, for exchange: any Responder, read: @escaping @Sendable (ReadPermits?) -> Void) {
        guard let authorizer else { return read(nil) }
        authorizer.withPermit(of: caller, read: read) { exchange.refuse($0) }
    }

    /// Responds with messages that were read from disk, within the memory budget.
    ///
    /// Their size is only known after the read. If memory is short, they are dropped and read again once it is
    /// reserved, so a waiting request holds nothing and small reads never wait.
    ///
    /// - Parameter granted: the reservation that was passed to `readAgain`, if this is the second read.
    func respond(
        to exchange: any Responder,
        of caller: Caller,
        size: Int,
        granted: MemoryReservation?,
        render: () -> Response,
        readAgain: @escaping @Sendable (MemoryReservation) -> Void
    ) {
        let memory = configuration.server.memory
        guard size > MemoryBudget.exemptBytesMax else { return exchange.respond(render()) }
        guard let reservation = granted ?? memory.reserve(size, for: .responses, share: caller.memoryShare) else {
            return awaitMemory(size, afterDropping: size, for: exchange, of: caller, readAgain: readAgain)
        }
        exchange.respond(render().holding(reservation))
    }

    func isAwaitingMemory(_ caller: Caller) -> Bool {
        caller.memoryShare.map { configuration.server.memory.hasWaiter(for: .responses, of: $0) } ?? false
    }

    func awaitMemory(
        _ size: Int,
        afterDropping readBytes: Int,
        for exchange: any Responder,
        of caller: Caller,
        readAgain: @escaping @Sendable (MemoryReservation) -> Void
    ) {
        // The dropped read was work too.
        if let token = caller.token, caller.memoryShare != nil { _ = authorizer?.charge(token, sentBytes: readBytes) }
        let server = configuration.server
        server.memory.reserve(size, for: .responses, share: caller.memoryShare, within: server.memoryWait) {
            guard let reservation = $0 else { return exchange.refuse(Problem(Refusal.overloaded)) }
            readAgain(reservation)
        }
    }
}

extension Response {
    package func holding(_ reservation: MemoryReservation) -> Response {
        var response = self
        reservation.correct(to: body.count)
        response.reservation = reservation
        return response
    }
}
