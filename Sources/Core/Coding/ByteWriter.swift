/// Fills a buffer of known capacity, and traps beyond it. A write costs a fraction of `Array.append`, which checks
/// uniqueness and may reallocate.
@usableFromInline package struct ByteWriter {
    @usableFromInline let buffer: UnsafeMutableBufferPointer<UInt8>
    @usableFromInline var count = 0

    @inlinable init(_ buffer: UnsafeMutableBufferPointer<UInt8>) { self.buffer = buffer }

    @inlinable @inline(__always) mutating func claim(_ length: Int) -> UnsafeMutableRawBufferPointer {
        precondition(length >= 0 && length <= buffer.count &- count, "the buffer is too small")
        defer { count &+= length }
        return UnsafeMutableRawBufferPointer(start: buffer.baseAddress?.advanced(by: count), count: length)
    }

    @inlinable @inline(__always) mutating func write(bytes: UnsafeRawBufferPointer) {
        claim(bytes.count).copyMemory(from: bytes)
    }

    @inlinable @inline(__always) package mutating func write(_ literal: StaticString) {
        write(bytes: UnsafeRawBufferPointer(start: literal.utf8Start, count: literal.utf8CodeUnitCount))
    }

    @inlinable @inline(__always) package mutating func write(littleEndian value: some FixedWidthInteger) {
        withUnsafeBytes(of: value.littleEndian) { write(bytes: $0) }
    }

    /// Writes length-prefixed UTF-8.
    @inlinable @inline(__always)
    package mutating func write<Length: FixedWidthInteger>(_ text: String, length: Length.Type) {
        text.withBytes { write($0, length: length) }
    }

    @inlinable @inline(__always)
    package mutating func write<Length: FixedWidthInteger>(_ bytes: UnsafeBufferPointer<UInt8>, length: Length.Type) {
        write(littleEndian: Length(bytes.count))
        write(bytes: UnsafeRawBufferPointer(bytes))
    }

    /// Writes a short run by copying a block of fixed size, which needs no call of `memcpy`. Returns false, and writes
    /// nothing, if the run is longer than a block, or if the source or the buffer ends within the block.
    @inline(__always) mutating func write(short run: Range<Int>, of source: UnsafeBufferPointer<UInt8>) -> Bool {
        typealias Block = SIMD16<UInt8>
        let size = MemoryLayout<Block>.size
        let isWithinSource = run.lowerBound >= 0 && size <= source.count &- run.lowerBound
        guard run.count <= size, isWithinSource, size <= buffer.count &- count else { return false }
        let block = UnsafeRawBufferPointer(source).loadUnaligned(fromByteOffset: run.lowerBound, as: Block.self)
        UnsafeMutableRawBufferPointer(buffer).storeBytes(of: block, toByteOffset: count, as: Block.self)
        count &+= run.count
        return true
    }

    /// Copies from `start` up to the first marked byte or the end, and returns that position. For short runs, this is
    /// much faster than a search and a `memcpy`. The rest of the source must fit into the buffer.
    @inline(__always)
    mutating func copy(_ source: UnsafeBufferPointer<UInt8>, from start: Int, until marks: (UInt64) -> UInt64) -> Int {
        precondition(start >= 0 && source.count &- start <= buffer.count &- count, "the buffer is too small")
        var position = start
        while position &+ 8 <= source.count {
            let word = UnsafeRawBufferPointer(source).loadUnaligned(fromByteOffset: position, as: UInt64.self)
            UnsafeMutableRawBufferPointer(buffer).storeBytes(of: word, toByteOffset: count, as: UInt64.self)
            let found = marks(word.littleEndian)
            if found != 0 {
                let length = found.trailingZeroBitCount / 8
                count &+= length
                return position &+ length
            }
            count &+= 8
            position &+= 8
        }
        while position < source.count, marks(UInt64(repeating: source[position])) == 0 {
            write(littleEndian: source[position])
            position &+= 1
        }
        return position
    }

    /// Writes up to 20 digits.
    package mutating func write(decimal number: UInt64) {
        var (digits, rest) = (1, number)
        while rest >= 10 { (digits, rest) = (digits + 1, rest / 10) }
        write(number, digits: digits)
    }

    /// Writes the lowest digits of a number, with leading zeros and lowercase letters.
    @inlinable @inline(__always) package mutating func write(_ number: UInt64, digits: Int, radix: UInt64 = 10) {
        let text = claim(digits)
        var rest = number
        for place in 0..<digits {
            let digit = UInt8(truncatingIfNeeded: rest % radix)
            text[digits &- 1 &- place] = digit &+ (digit < 10 ? 0x30 : 0x57)
            rest /= radix
        }
    }
}

extension [UInt8] {
    /// Appends several short values in one step.
    @inlinable @inline(__always) package mutating func append(atMost capacity: Int, _ fill: (inout ByteWriter) -> Void)
    {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: capacity) { buffer in
            var writer = ByteWriter(buffer)
            fill(&writer)
            append(bytes: UnsafeBufferPointer(start: buffer.baseAddress, count: writer.count))
        }
    }

    package mutating func append(decimal number: UInt64) { append(atMost: 20) { $0.write(decimal: number) } }
}

extension String {
    @inlinable @inline(__always) package init(capacity: Int, _ fill: (inout ByteWriter) -> Void) {
        self = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: capacity) { buffer in
            var writer = ByteWriter(buffer)
            fill(&writer)
            return String(repairing: UnsafeBufferPointer(start: buffer.baseAddress, count: writer.count))
        }
    }
}
