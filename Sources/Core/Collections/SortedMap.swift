public import TandemCoding

/// An ordered map in copy-on-write chunks. A change after a copy duplicates one chunk instead of all elements.
///
/// Its operations are inlinable, because they cost several times as much in another module unless specialized.
@usableFromInline package struct SortedMap<Key: Comparable & Sendable, Value>: Sequence {
    @usableFromInline package typealias Element = (key: Key, value: Value)

    /// Keys and values are separate, so that a search does not copy the values that it passes.
    @usableFromInline struct Chunk {
        @usableFromInline var keys: [Key]
        @usableFromInline var values: [Value]

        @inlinable init(keys: [Key], values: [Value]) { (self.keys, self.values) = (keys, values) }

        @inlinable var count: Int { keys.count }

        @inlinable subscript(offset: Int) -> Element { (keys[offset], values[offset]) }

        /// A copy without spare capacity.
        @inlinable func part(_ offsets: some Collection<Int>) -> Chunk {
            Chunk(keys: offsets.map { keys[$0] }, values: offsets.map { values[$0] })
        }
    }

    /// No chunk is empty.
    @usableFromInline var chunks: [Chunk] = []
    @usableFromInline package internal(set) var count = 0

    @inlinable package static var defaultChunkMax: Int { 128 }

    @inlinable package init() {}

    @inlinable package var isEmpty: Bool { count == 0 }
    @inlinable package var first: Element? { chunks.first?[0] }

    /// Where the key is, or would be inserted.
    @inlinable func locate(_ key: Key) -> (chunk: Int, offset: Int, isFound: Bool) {
        guard !chunks.isEmpty else { return (0, 0, false) }
        let chunk = partitionPoint(chunks.count - 1) { key < chunks[$0 + 1].keys[0] }
        let keys = chunks[chunk].keys
        let offset = partitionPoint(keys.count) { !(keys[$0] < key) }
        return (chunk, offset, offset < keys.count && keys[offset] == key)
    }

    @inlinable package subscript(key: Key) -> Value? {
        let (chunk, offset, isFound) = locate(key)
        return isFound ? chunks[chunk].values[offset] : nil
    }

    /// Returns the previous value.
    ///
    /// - Parameter chunkMax: the number of elements above which a chunk is split.
    @discardableResult
    @inlinable package mutating func set(_ key: Key, _ value: Value, chunkMax: Int = defaultChunkMax) -> Value? {
        let (chunk, offset, isFound) = locate(key)
        guard isFound else {
            insert(key, value, in: chunk, at: offset, chunkMax: chunkMax)
            return nil
        }
        var previous = value
        swap(&previous, &chunks[chunk].values[offset])
        return previous
    }

    /// Changes a value in place, which avoids a copy on write. `body` returns whether the map keeps the key.
    @inlinable
    package mutating func update(_ key: Key, default initial: @autoclosure () -> Value, _ body: (inout Value) -> Bool) {
        let (chunk, offset, isFound) = locate(key)
        if isFound {
            if !body(&chunks[chunk].values[offset]) { remove(in: chunk, at: offset) }
        } else {
            var value = initial()
            if body(&value) { insert(key, value, in: chunk, at: offset, chunkMax: Self.defaultChunkMax) }
        }
    }

    @discardableResult
    @inlinable package mutating func remove(_ key: Key) -> Value? {
        let (chunk, offset, isFound) = locate(key)
        return isFound ? remove(in: chunk, at: offset) : nil
    }

    /// Removes the keys up to and including `last`. It drops whole chunks, and copies at most one.
    @inlinable package mutating func remove(through last: Key) {
        guard let firstKey = first?.key, firstKey <= last else { return }
        let (chunk, offset, isFound) = locate(last)
        let rest = chunks[chunk].part((isFound ? offset + 1 : offset)..<chunks[chunk].count)
        replaceChunks(0..<chunk + 1, with: [rest])
    }

    /// Removes the keys in a range that meet a condition. It copies each chunk once, and not for each key.
    @inlinable package mutating func removeAll(in range: ClosedRange<Key>, where isRemoved: (Key) -> Bool) {
        guard !isEmpty else { return }
        let affected = locate(range.lowerBound).chunk..<locate(range.upperBound).chunk + 1
        let remaining = chunks[affected].map { chunk in
            let keys = chunk.keys
            let kept = keys.indices.filter { !(range.contains(keys[$0]) && isRemoved(keys[$0])) }
            return kept.count == keys.count ? chunk : chunk.part(kept)
        }
        replaceChunks(affected, with: remaining)
    }

    @inlinable mutating func replaceChunks(_ range: Range<Int>, with new: [Chunk]) {
        count += new.reduce(0) { $0 + $1.count } - chunks[range].reduce(0) { $0 + $1.count }
        chunks.replaceSubrange(range, with: new.filter { !$0.keys.isEmpty })
    }

    @inlinable mutating func insert(_ key: Key, _ value: Value, in chunk: Int, at offset: Int, chunkMax: Int) {
        count += 1
        // When appending at the end, the usual case, start a new chunk only once the last one is full.
        if chunks.isEmpty || chunk == chunks.count - 1 && offset == chunkMax {
            return chunks.append(Chunk(keys: [key], values: [value]))
        }
        chunks[chunk].keys.insert(key, at: offset)
        chunks[chunk].values.insert(value, at: offset)
        if chunks[chunk].count > chunkMax {
            let (full, half) = (chunks[chunk], chunkMax / 2)
            chunks.replaceSubrange(chunk...chunk, with: [full.part(0..<half), full.part(half..<full.count)])
        }
    }

    @discardableResult
    @inlinable mutating func remove(in chunk: Int, at offset: Int) -> Value {
        count -= 1
        chunks[chunk].keys.remove(at: offset)
        let value = chunks[chunk].values.remove(at: offset)
        let remaining = chunks[chunk].count
        if remaining == 0 {
            chunks.remove(at: chunk)
        } else if chunks[chunk].keys.capacity > 4 * remaining + 8 {
            // Shrink the chunk, so that a few long-lived elements don't pin its full capacity.
            chunks[chunk] = chunks[chunk].part(0..<remaining)
        }
        return value
    }

    /// The elements with greater keys, or all if `key` is nil.
    @inlinable package func elements(after key: Key?) -> Iterator {
        guard let key else { return makeIterator() }
        let (chunk, offset, isFound) = locate(key)
        return Iterator(chunks: chunks, chunk: chunk, offset: isFound ? offset + 1 : offset)
    }

    @inlinable package func makeIterator() -> Iterator { Iterator(chunks: chunks, chunk: 0, offset: 0) }

    @usableFromInline package struct Iterator: IteratorProtocol, Sequence {
        @usableFromInline let chunks: [Chunk]
        @usableFromInline var chunk: Int
        @usableFromInline var offset: Int

        @inlinable init(chunks: [Chunk], chunk: Int, offset: Int) {
            self.chunks = chunks
            self.chunk = chunk
            self.offset = offset
        }

        @inlinable package mutating func next() -> (key: Key, value: Value)? {
            if chunk < chunks.count, offset == chunks[chunk].count { (chunk, offset) = (chunk + 1, 0) }
            guard chunk < chunks.count else { return nil }
            offset += 1
            return chunks[chunk][offset - 1]
        }
    }
}

extension SortedMap: Sendable where Value: Sendable {}
extension SortedMap.Chunk: Sendable where Value: Sendable {}

extension SortedMap where Value == UInt64 {
    /// Replaces every occurrence of a value. It searches for no key, so it costs about as much as copying the values.
    package mutating func replace(_ old: UInt64, with new: UInt64) {
        for chunk in chunks.indices where chunks[chunk].values.contains(old) {
            chunks[chunk].values = chunks[chunk].values.map { $0 == old ? new : $0 }
        }
    }
}
