package import TandemBroker
package import TandemCoding

/// The rows that the index gets for one carry: for each recipient, sender and lane, the slices with its messages.
package struct IndexedBlock: Sendable {
    /// The kinds of lists. The raw value starts a list's name. Real names have no control characters.
    package enum List: String {
        case recipient = "\u{1}"
        case sender = "\u{2}"
        /// The plain lane has no list.
        case lane = "\u{4}"
        /// The single list of all items, including schedule records.
        case all = "\u{5}"
        /// The single list of the messages with a group or a priority.
        case anyLane = "\u{6}"

        package func name(_ name: ExactText = "") -> ExactText { ExactText(rawValue + name.text) }

        /// The recipient or sender whose list has this name.
        static func owner(of list: ExactText) -> ExactText {
            ExactText(String(decoding: list.text.utf8.dropFirst(), as: UTF8.self))
        }
    }

    /// A `SliceRow` of this block.
    struct Row: Sendable {
        /// A position in `names`.
        let list: Int
        let last: UInt64
        /// A range of `encodedSlices`.
        let bytes: Range<Int>
    }

    /// The names of the lists that have rows.
    let names: [ExactText]
    private(set) var rows: [Row] = []
    private(set) var encodedSlices: [UInt8] = []
    let sliceCount: Int
    /// The sender and the recipient of each message are the names of their lists.
    let messages: [IndexedMessage]
    /// Those of all messages, with repetitions.
    let attributes: [AttributeHash]
    /// The log entry of the carry.
    let index: UInt64

    /// - Parameter payload: a carry that was read intact, because the checksums of its slices are computed from it.
    package init(payload: [UInt8], at index: UInt64) throws(ByteCodingError) {
        let items = try Carry(payload: payload).items
        let all = List.all.name()
        var lists = SliceLists()
        var messages: [IndexedMessage] = []
        messages.reserveCapacity(items.count)
        var attributes: [AttributeHash] = []
        for item in items {
            let message = item.payload
            let envelope = try Command.envelope(of: message) { attributes.append(AttributeHash(stored: $0)) }
            let isPlain = envelope?.lane.isPlain == true
            let slice = BlockSlice(ids: item.id...item.id, index: index, bytes: item.location, hasPlain: isPlain)
            lists.add(slice, to: all)
            guard let envelope else { continue }
            let recipient = List.recipient.name(ExactText(envelope.recipient))
            let sender = List.sender.name(ExactText(envelope.sender))
            let expires = try Command.expiry(of: message)
            messages.append(
                IndexedMessage(id: item.id, sender: sender.text, recipient: recipient.text, expires: expires)
            )
            lists.add(slice, to: recipient)
            lists.add(slice, to: sender)
            let predecessors = try Command.predecessors(of: message)
            for name in SuccessorList.names(of: predecessors) { lists.add(slice, to: name) }
            guard !isPlain else { continue }
            lists.add(slice, to: List.lane.name(envelope.lane.indexName))
            lists.add(slice, to: List.anyLane.name())
        }
        self.index = index
        self.messages = messages
        self.attributes = attributes
        names = lists.names
        sliceCount = lists.sliceCount
        rows.reserveCapacity(names.count)
        lists.visit { list, slices in addRows(of: slices, to: list, from: payload) }
    }

    private mutating func addRows(of slices: [BlockSlice], to list: Int, from payload: [UInt8]) {
        for start in stride(from: 0, to: slices.count, by: SliceRow.slicesMax) {
            let end = min(start + SliceRow.slicesMax, slices.count)
            let offset = encodedSlices.count
            SliceRow.encode(slices[start..<end], of: payload, into: &encodedSlices)
            rows.append(Row(list: list, last: slices[end - 1].ids.upperBound, bytes: offset..<encodedSlices.count))
        }
    }
}
