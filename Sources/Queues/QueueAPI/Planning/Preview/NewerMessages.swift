import TandemBroker
import TandemRetention

/// Adds up messages from the newest one backwards, to find those that a size limit has no space for.
struct NewerMessages {
    private let unhandledBytesMax: UInt64
    private var amounts: [LimitScope: (messages: UInt64, bytes: UInt64)] = [:]

    /// The preview does not compute each recipient's share, so it counts all unhandled messages together.
    private static let allShares = LimitScope.share("")

    init(under setup: Setup) { unhandledBytesMax = setup.unhandledBytesMax }

    mutating func add(bytes: Int, to scope: LimitScope) {
        let key = Self.key(of: scope)
        let amount = amounts[key, default: (0, 0)]
        amounts[key] = (amount.messages + 1, amount.bytes + UInt64(bytes))
        if let enclosing = scope.enclosing { add(bytes: bytes, to: enclosing) }
    }

    func fill(_ limits: RetentionPolicy, in scope: LimitScope) -> Bool {
        guard let amount = amounts[Self.key(of: scope)] else { return false }
        if case .share = scope { return amount.bytes >= unhandledBytesMax }
        return amount.messages >= limits.maxMessages ?? .max || amount.bytes >= limits.maxBytes ?? .max
    }

    private static func key(of scope: LimitScope) -> LimitScope {
        if case .share = scope { allShares } else { scope }
    }
}
