package import TandemBroker
import TandemStateMachine
import TandemStorage

/// Checks whether blocks still have the stubs of a write's keys. Compaction drops stubs without updating the key table.
package struct KeyLookup: Sendable {
    /// A key, and the id that the key table has for it.
    struct Place: Sendable {
        let key: IdempotencyKey
        let id: UInt64
    }

    package enum Result: Sendable {
        /// The log index of the block with each key's stub. The other keys have none.
        case found([IdempotencyKey: UInt64])
        /// A block was carried and trimmed during the read.
        case moved
        case unreadable
    }

    /// At least one.
    let places: [Place]
    let contents: LogContents

    /// Reads each block at most once.
    func run(in log: SegmentedLog) throws -> Result {
        var reader = PayloadReader(contents, in: log)
        var blocks: [IdempotencyKey: UInt64] = [:]
        for place in places.sorted(by: { $0.id < $1.id }) {
            guard try reader.stub(at: place.id)?.key == place.key.fingerprint else { continue }
            blocks[place.key] = contents.directory.block(containing: place.id)?.index
        }
        return .found(blocks)
    }
}
