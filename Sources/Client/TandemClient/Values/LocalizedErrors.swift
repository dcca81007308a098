#if canImport(FoundationEssentials)
    public import FoundationEssentials
#else
    public import Foundation
#endif

extension TandemError: LocalizedError {
    /// The same as `description`. It is also the `localizedDescription`.
    public var errorDescription: String? { description }
}

extension TandemConsumer.Failure: LocalizedError {
    /// The same as `description`. It is also the `localizedDescription`.
    public var errorDescription: String? { description }
}

extension TandemConsumer.Release: LocalizedError {
    /// The same as `description`. It is also the `localizedDescription`.
    public var errorDescription: String? { description }
}
