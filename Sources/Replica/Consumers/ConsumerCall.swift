package import Consumers

/// How a consumer request ended.
package enum ConsumerOutcome: Sendable {
    /// Any change is applied on this node, and `copies` voters have it on disk.
    case success(ConsumerResult, copies: Int)
    case failure(ConsumerError)
    /// Nothing changed, and the request is safe to retry.
    case notAccepted(NotAccepted)
}
