public import Foundation

/// An error from a `ThrowawayCluster` operation.
public struct ThrowawayClusterError: LocalizedError, Hashable, Sendable, CustomStringConvertible {
    /// The category of the failure.
    public enum Code: Hashable, Sendable {
        /// The `tandem` executable was not found.
        case binaryNotFound
        /// A node failed to start, exited before it was ready, or exited abnormally.
        case couldNotStart
        /// The operation timed out.
        case timedOut
        /// An argument is invalid, such as the name of an unknown node, or the node's state does not allow the call.
        case misuse
    }

    /// The category of the failure.
    public var code: Code
    /// The cause and remedy. Includes the tail of the log if a node failed.
    public var message: String

    /// The same as `message`.
    public var description: String { message }
    /// The same as `message`. It is also the `localizedDescription`.
    public var errorDescription: String? { message }

    init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }
}
