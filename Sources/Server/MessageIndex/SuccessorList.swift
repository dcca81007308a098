package import TandemBroker

/// The lists that lead from an id to the messages that succeed it. See `Command.predecessors`.
///
/// The index treats each list like that of a recipient. Real names have no control characters.
package enum SuccessorList {
    package static let prefix: ExactText = "\u{7}"
    /// This many adjacent ids share a list, so that scheduled messages don't fill a shard's `NameFilter`.
    private static let idsPerList: UInt64 = 16

    /// The lists that have the successors of these ids, among others.
    package static func names(of ids: some Collection<UInt64>) -> [ExactText] {
        guard !ids.isEmpty else { return [] }
        return Set(ids.map { $0 / idsPerList }).sorted().map { ExactText("\(prefix.text)\($0)") }
    }
}
