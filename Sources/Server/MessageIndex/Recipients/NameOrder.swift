import Synchronization
import TandemBroker
import TandemCoding

/// The byte order of a list of names that only grows. Readers sort it when they need it, so it costs the indexer
/// nothing, and a name is sorted only once.
final class NameOrder: Sendable {
    private let sorted = Mutex<[Int]>([])

    /// The positions of the names, in the byte order of the names. It may include names that were added since.
    func positions(of names: [ExactText]) -> [Int] {
        sorted.withLock { sorted in
            let known = sorted.count
            guard known < names.count else { return sorted }
            var merged: [Int] = []
            merged.reserveCapacity(names.count)
            var rest = sorted[...]
            for offset in PartyIDs(numbering: Array(names[known...])).order {
                let name = names[known + offset]
                let smaller = partitionPoint(rest.count) { names[rest[rest.startIndex + $0]] > name }
                merged += rest.prefix(smaller)
                merged.append(known + offset)
                rest = rest.dropFirst(smaller)
            }
            sorted = merged + rest
            return sorted
        }
    }
}
