/// Who answers an exchange, and when. Pure, so that every race can be tested without a socket. The first answer counts.
struct ExchangeState<Reply> {
    enum Phase {
        /// The handler is being called on the loop's thread. Can transition to: `answered`, `parked`, `over`.
        case handling
        /// The connection is suspended and the handler owes an answer. Can transition to: `resuming`, `over`.
        case parked
        /// Answered while `handling`: the loop takes it when the handler returns. Can transition to: `over`.
        case answered(Reply)
        /// Answered while `parked`: the loop resumes the connection once, then takes it. Can transition to: `over`.
        case resuming(Reply)
        /// The reply is queued, or the peer is gone. Can transition to: nothing.
        case over
    }

    /// The caller's next step after responding.
    enum ResponseAction: Equatable {
        /// Nothing: the loop will see the answer by itself.
        case keep
        /// Tell the loop to resume the connection. Returned once for each exchange.
        case resume
        /// Nothing: the answer came too late.
        case drop
    }

    /// What the loop must do after the handler has returned.
    enum HandlerAction {
        case reply(Reply)
        case suspend
    }

    private(set) var phase = Phase.handling

    /// Records an answer. Any thread, any time.
    mutating func answer(_ answer: Reply) -> ResponseAction {
        switch phase {
        case .handling:
            phase = .answered(answer)
            return .keep
        case .parked:
            phase = .resuming(answer)
            return .resume
        case .answered, .resuming, .over:
            return .drop
        }
    }

    /// Called by the loop once the handler has returned.
    mutating func handlerReturned() -> HandlerAction {
        switch phase {
        case .answered(let answer):
            phase = .over
            return .reply(answer)
        case .handling:
            phase = .parked
            return .suspend
        case .parked, .resuming, .over:
            preconditionFailure("handler returned twice: \(phase)")
        }
    }

    /// Called by the loop after resuming the connection. Returns the answer to send; nil if there is none.
    mutating func takeResponse() -> Reply? {
        guard case .resuming(let answer) = phase else { return nil }
        phase = .over
        return answer
    }

    /// Called by the loop when the client hung up or the connection ended.
    ///
    /// - Returns: whether the handler still owed an answer and should be told; and the answer that is never sent, if
    ///   there is one.
    mutating func peerIsGone() -> (wasOwed: Bool, unsent: Reply?) {
        defer { phase = .over }
        return switch phase {
        case .handling, .parked: (true, nil)
        case .answered(let answer), .resuming(let answer): (false, answer)
        case .over: (false, nil)
        }
    }

    /// Whether the answer is still to come.
    var isOpen: Bool {
        switch phase {
        case .handling, .parked: true
        case .answered, .resuming, .over: false
        }
    }

    var isParked: Bool {
        if case .parked = phase { return true }
        return false
    }
}
