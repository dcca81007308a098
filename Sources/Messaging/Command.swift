/// What the payload of a command entry tells the replicated state machine to do.
package enum Command: Hashable, Sendable {
    case message(Draft, hlc: HybridTimestamp)
}
