package import TandemBroker

/// Looks up a filter's `match` in attribute tables.
package struct AttributeSearch: Sendable {
    /// For each name, the hashes of its values. The name that last ruled out a whole table is first.
    private var conditions: [[AttributeHash]]
    /// How many rows the search has read so far.
    package private(set) var rowCount: Int = 0

    package init(_ match: [ExactText: [ExactText]]) {
        precondition(!match.isEmpty, "a search needs a condition")
        conditions = match.map { name, values in
            values.map { AttributeHash(stored: StoredFields.encodedAttribute(name: name, value: $0)[...]) }
        }
    }

    /// Finds the entries of one table that may meet every condition.
    ///
    /// - Parameter readRow: adds the entries that the table has for a hash.
    mutating func run(
        in entries: ClosedRange<UInt64>,
        readRow: (AttributeHash, inout AttributeMatches) throws -> Void
    ) rethrows -> AttributeMatches {
        var result = AttributeMatches(anyOf: entries)
        for position in conditions.indices {
            var matches = AttributeMatches(noneOf: entries)
            for hash in conditions[position] { try readRow(hash, &matches) }
            rowCount += conditions[position].count
            guard !matches.isEmpty else {
                conditions.swapAt(0, position)
                return matches
            }
            result.formIntersection(matches)
        }
        return result
    }
}
