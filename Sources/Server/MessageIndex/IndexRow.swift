/// A message in the list of a recipient or sender.
struct Posting: Equatable, Sendable {
    static let never = Int64.max

    var id: Int64
    /// In milliseconds since 1970.
    var expires = never
    /// Whether the message has neither a group nor a priority.
    var isPlain: Bool = true
    /// The message's other party, as a position in a list of names; -1 for none. A row stores it in `PartnerColumn`.
    var partner: Int32 = -1

    /// Everything but the id, as one number.
    fileprivate var traits: UInt64 {
        get { UInt64(expires) << 1 | (isPlain ? 0 : 1) }
        set { (expires, isPlain) = (Int64(newValue >> 1), newValue & 1 == 0) }
    }
}

/// One row of the index: consecutive messages of one recipient or sender.
struct IndexRow {
    /// At least one, in ascending order of id.
    let postings: ArraySlice<Posting>

    /// Keeps a typical row within one database page.
    static let idsMax = 256

    var first: Int64 { postings[postings.startIndex].id }
    var last: Int64 { postings[postings.endIndex - 1].id }
    /// When the longest-lived message expires.
    var expires: Int64 { postings.reduce(0) { max($0, $1.expires) } }
    var hasPlain: Bool { postings.contains { $0.isPlain } }

    /// Encodes the postings, newest first, as LEB128 numbers: twice the distance from the previous id, plus one if the
    /// traits differ from the previous message's. In that case, the XOR of the two follows.
    func appendSteps(to bytes: inout [UInt8]) {
        var previous = Posting(id: last)
        for posting in postings.reversed() {
            let change = posting.traits ^ previous.traits
            bytes.append(leb128: UInt64(previous.id - posting.id) * 2 + change.signum())
            if change != 0 { bytes.append(leb128: change) }
            previous = posting
        }
    }

    init(postings: ArraySlice<Posting>) {
        self.postings = postings
    }

    /// Decodes the columns `last` and `steps`.
    init(_ row: IndexReader.Columns) { self.init(last: row.number(0), steps: row.bytes(1)) }

    init(last: Int64, steps: some Collection<UInt8>) {
        var rest = steps.makeIterator()
        var postings: [Posting] = []
        postings.reserveCapacity(min(steps.count, Self.idsMax))
        var posting = Posting(id: last)
        while let step = rest.nextLEB128() {
            posting.id -= Int64(step / 2)
            if step % 2 == 1, let change = rest.nextLEB128() { posting.traits ^= change }
            postings.append(posting)
        }
        postings.reverse()
        self.init(postings: postings[...])
    }
}

/// Selects the table of recipients or the table of senders.
enum IndexTable: String {
    case received, sent

    func statement(newestFirst: Bool) -> IndexReader.Statement {
        switch self {
        case .received: newestFirst ? .receivedBackwards : .received
        case .sent: newestFirst ? .sentBackwards : .sent
        }
    }

    /// The list with the same name's carried messages.
    var carriedList: IndexedBlock.List { self == .received ? .recipient : .sender }
}
