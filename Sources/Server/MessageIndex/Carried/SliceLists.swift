import TandemBroker

/// Collects the slices of each list of one block. All lists share one array, because most have a single slice.
struct SliceLists {
    private struct Link {
        var slice: BlockSlice
        /// The position in `links` of the list's next slice.
        var next: Int?
    }

    private var table = NameTable()
    /// For each name, the positions in `links` of its first and last slice.
    private var ends: [(first: Int, last: Int)] = []
    private var links: [Link] = []

    var names: [ExactText] { table.names }
    var sliceCount: Int { links.count }

    /// Adds the slice of one item. It joins the list's last slice if it follows that directly, and fits.
    mutating func add(_ item: BlockSlice, to name: ExactText) {
        let list = Int(table.insert(name))
        if list == ends.count {
            ends.append((first: links.count, last: links.count))
        } else {
            let last = ends[list].last
            if links[last].slice.extend(with: item) { return }
            links[last].next = links.count
            ends[list].last = links.count
        }
        links.append(Link(slice: item))
    }

    /// Passes each list's position in `names`, and its slices in ascending order.
    func visit(_ body: (_ list: Int, _ slices: [BlockSlice]) -> Void) {
        var slices: [BlockSlice] = []
        for list in ends.indices {
            slices.removeAll(keepingCapacity: true)
            var next: Int? = ends[list].first
            while let position = next {
                slices.append(links[position].slice)
                next = links[position].next
            }
            body(list, slices)
        }
    }
}

extension BlockSlice {
    /// Returns whether the item has joined this slice.
    fileprivate mutating func extend(with item: BlockSlice) -> Bool {
        guard bytes.upperBound == item.bytes.lowerBound, bytes.count + item.bytes.count <= Self.bytesMax else {
            return false
        }
        ids = ids.lowerBound...item.ids.upperBound
        bytes = bytes.lowerBound..<item.bytes.upperBound
        hasPlain = hasPlain || item.hasPlain
        return true
    }
}
