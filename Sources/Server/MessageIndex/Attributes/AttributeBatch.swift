/// The attributes of consecutive log entries. Those of a block's messages belong to the entry that holds the block.
package struct AttributeBatch: Sendable {
    struct Item: Sendable {
        let index: UInt64
        let hash: AttributeHash
        let isInBlock: Bool
    }

    /// The first entry. If a snapshot has skipped entries, it is not the one after the position of the index.
    let first: UInt64
    /// In the order of the log.
    private(set) var items: [Item] = []

    package init(first: UInt64) { self.first = first }

    /// - Parameter stored: the bytes that the entry's payload has for one attribute.
    package mutating func add(stored: ArraySlice<UInt8>, at index: UInt64) {
        items.append(Item(index: index, hash: AttributeHash(stored: stored), isInBlock: false))
    }

    package mutating func add(_ block: IndexedBlock) {
        for hash in block.attributes { items.append(Item(index: block.index, hash: hash, isInBlock: true)) }
    }
}
