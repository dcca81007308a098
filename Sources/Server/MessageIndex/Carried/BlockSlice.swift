package import TandemBroker
import TandemRaft
import TandemStorage

/// Consecutive items of a block, which can be read and verified without the rest of it.
package struct BlockSlice: Sendable {
    /// The ids of interest. The bytes may hold further items.
    package var ids: ClosedRange<UInt64>
    /// The log entry that holds the block.
    package let index: UInt64
    /// The position of the encoded items in the entry's payload.
    package var bytes: Range<Int>
    /// The CRC-32C of these bytes. Nil if the block is not indexed, in which case the whole entry must be read.
    package var checksum: UInt32?
    /// Whether a message of the slice may be in the plain lane.
    var hasPlain: Bool

    /// The most bytes of an indexed slice, unless it has only one item.
    static let bytesMax: Int = 4096
}

extension BlockSlice {
    package init(whole block: Block) {
        self.init(ids: block.ids, index: block.index, bytes: 0..<Int(block.summary.byteCount), hasPlain: true)
    }
}

/// One row of the index: consecutive slices of one list, all in one block.
struct SliceRow: Sendable {
    /// The log entry that holds the block.
    let index: UInt64
    /// The last id of the last slice.
    let last: UInt64
    /// For each slice, five LEB128 numbers: the distance of its last id from `last`, twice the distance of its first id
    /// from its last plus one if `hasPlain`, its offset, its length and its checksum.
    let encoded: [UInt8]

    /// A join decodes a whole row to check one id, so rows are short.
    static let slicesMax: Int = 16

    /// In ascending order of id.
    var slices: [BlockSlice] {
        var slices: [BlockSlice] = []
        var rest = encoded.makeIterator()
        while let distance = rest.nextLEB128(), let width = rest.nextLEB128(), let offset = rest.nextLEB128(),
            let length = rest.nextLEB128(), let checksum = rest.nextLEB128()
        {
            slices.append(
                BlockSlice(
                    ids: last - distance - width / 2...last - distance,
                    index: index,
                    bytes: Int(offset)..<Int(offset + length),
                    checksum: UInt32(checksum),
                    hasPlain: width % 2 == 1
                )
            )
        }
        return slices
    }
}

extension SliceRow {
    /// Appends the `encoded` form of slices of a carry's payload, and computes their checksums. There must be at least
    /// one.
    static func encode(_ slices: ArraySlice<BlockSlice>, of payload: [UInt8], into bytes: inout [UInt8]) {
        let last = slices[slices.endIndex - 1].ids.upperBound
        for slice in slices {
            bytes.append(leb128: last - slice.ids.upperBound)
            bytes.append(leb128: (slice.ids.upperBound - slice.ids.lowerBound) * 2 + (slice.hasPlain ? 1 : 0))
            bytes.append(leb128: UInt64(slice.bytes.lowerBound))
            bytes.append(leb128: UInt64(slice.bytes.count))
            bytes.append(leb128: UInt64(payload[slice.bytes].checksum))
        }
    }
}
