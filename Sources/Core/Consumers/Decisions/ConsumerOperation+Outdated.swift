import TandemBroker

extension ConsumerOperation {
    /// Whether another request has changed the consumer since the caller judged this operation.
    func isOutdated(for name: ExactText, in context: DispatchContext) -> Bool {
        switch self {
        case .change(_, let basis?, _):
            !context.state.hasSameFilter(name, as: basis.state) || context.state.hasReplayed(name, since: basis.state)
        case .seek(_, _, _, _, _, let basis?): !context.state.hasSameFilter(name, as: basis.state)
        default: false
        }
    }
}
