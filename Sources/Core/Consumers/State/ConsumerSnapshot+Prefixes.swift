package import Messaging

// How much of the state the consumers with a common prefix use.
extension ConsumerSnapshot {
    /// Their number, and the size of their names and settings.
    package func definitions(inside prefix: ExactText) -> (count: Int, bytes: Int) { state.table.usage(inside: prefix) }

    /// The size of a consumer's open messages and cursors, and of the moves that it remembers.
    package func progressBytes(of name: ExactText) -> Int {
        let open: Int = state.open[name]?.progressBytes ?? 0
        return open + (state.lanes[name]?.byteCount ?? 0) + 8 * (state.moved[name]?.count ?? 0)
    }

    /// The sum of `progressBytes(of:)`. Takes time in proportion to the number of consumers that have any.
    package func progressBytes(inside prefix: ExactText) -> Int {
        func sum<Value>(_ map: SortedMap<ExactText, Value>, _ size: (Value) -> Int) -> Int {
            let longer = map.elements(after: prefix).lazy.prefix { $0.key.hasPrefix(prefix) }
            return longer.reduce(0) { $0 + size($1.value) }
        }
        let others: Int = sum(state.open, \.progressBytes) + sum(state.lanes, \.byteCount)
        return progressBytes(of: prefix) + others + 8 * sum(state.moved, \.count)
    }
}

extension OpenMessages {
    fileprivate var progressBytes: Int { detailedBytes + (packed.isEmpty ? 0 : packed.encodedSize) }
}
