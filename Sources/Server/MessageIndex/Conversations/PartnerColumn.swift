/// The other parties of a row's messages: their senders in a recipient's row, and their recipients in a sender's.
///
/// The distinct partners come first, so a search can skip a row without decoding its messages:
///
/// ```
/// count (LEB128) │ the database id of each partner (LEB128) │ for each message, the position of its partner (1)
/// ```
///
/// The positions are omitted if all messages have the same partner, or each has its own.
struct PartnerColumn {
    /// The database ids of the distinct partners. 0 stands for none.
    let parties: [Int64]
    private let positions: Slice<UnsafeRawBufferPointer>

    /// The column is valid only as long as `bytes`.
    init(_ bytes: UnsafeRawBufferPointer) {
        var rest = bytes.makeIterator()
        let count = rest.nextLEB128() ?? 0
        parties = (0..<count).map { _ in Int64(rest.nextLEB128() ?? 0) }
        positions = bytes.dropFirst(parties.reduce(count.leb128Count) { $0 + $1.magnitude.leb128Count })
    }

    /// The position in `parties` of the partner of the row's message at this offset.
    func position(ofMessage offset: Int) -> Int {
        positions.isEmpty ? min(offset, parties.count - 1) : Int(positions[positions.startIndex + offset])
    }

    /// Reuses its buffers, because most rows of a large batch have few messages.
    struct Encoder {
        /// The database id for each `Posting.partner` plus one.
        private let parties: [Int64]
        /// With the same index, the partner's position in the current row; -1 if it is not in that row.
        private var positions: [Int16]
        private var distinct: [Int] = []

        init(parties: [Int64]) {
            self.parties = [0] + parties
            positions = [Int16](repeating: -1, count: parties.count + 1)
        }

        mutating func encode(_ postings: ArraySlice<Posting>, into bytes: inout [UInt8]) {
            assert(postings.count <= Int(UInt8.max) + 1, "a position takes one byte")
            distinct.removeAll(keepingCapacity: true)
            for posting in postings where positions[Int(posting.partner) + 1] < 0 {
                positions[Int(posting.partner) + 1] = Int16(distinct.count)
                distinct.append(Int(posting.partner) + 1)
            }
            bytes.append(leb128: UInt64(distinct.count))
            for partner in distinct { bytes.append(leb128: UInt64(parties[partner])) }
            if distinct.count > 1, distinct.count < postings.count {
                for posting in postings { bytes.append(UInt8(positions[Int(posting.partner) + 1])) }
            }
            for partner in distinct { positions[partner] = -1 }
        }
    }
}
