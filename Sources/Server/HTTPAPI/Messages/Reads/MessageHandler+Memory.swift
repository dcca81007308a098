package import HTTPServer

extension MessageHandler {
    /// Starts a disk read in the caller's turn. `read` must end the turn when the read is complete.
    func inTurn(of caller: Caller, for exchange: any Responder, _ read: @escaping @Sendable (ReadTurns?) -> Void) {
        guard let authorizer else { return read(nil) }
        authorizer.inTurn(of: caller, for: exchange, read)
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
        let share = caller.memoryShare
        guard let reservation = granted ?? memory.reserve(size, for: .responses, share: share) else {
            // The dropped read was work too.
            if let token = caller.token, share != nil {
                _ = authorizer?.charge(token, sentBytes: size)
            }
            return memory.reserve(size, for: .responses, share: share, within: configuration.server.memoryWait) {
                reservation in
                guard let reservation else { return exchange.refuse(Problem(Refusal.overloaded)) }
                readAgain(reservation)
            }
        }
        exchange.respond(render().holding(reservation))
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
