package import TandemBroker

/// Finds the first recipients of a prefix in byte order, each with an ID that none of its visible messages exceeds.
///
/// That ID is usually the latest visible message, but it may be hidden or removed. Any source can have the first names,
/// so each merges its own into the result, and narrows the range for the others.
package struct LatestSearch: Sendable {
    package struct Candidate: Equatable, Sendable {
        package let name: ExactText
        package var id: UInt64
    }

    /// The messages that a reader may see, as far as the index knows.
    package struct Bounds: Sendable {
        let through: UInt64
        let floor: UInt64
        /// In milliseconds since 1970.
        let now: Int64
        let isDeleted: @Sendable (UInt64) -> Bool

        /// - Parameter floor: the messages up to this ID were carried or removed.
        package init(through: UInt64, floor: UInt64, now: Timestamp, isDeleted: @escaping @Sendable (UInt64) -> Bool) {
            self.through = through
            self.floor = floor
            self.now = Int64(clamping: now.millisecondsSinceEpoch)
            self.isDeleted = isDeleted
        }

        func admits(_ posting: Posting) -> Bool {
            posting.id <= through && posting.expires > now && !isDeleted(posting.id.magnitude)
        }
    }

    /// The progress of merging one source.
    private struct Merge {
        /// The number of `candidates` up to the source's current name.
        var position: Int = 0
        var added: [Candidate] = []
        var visited: Int = 0
    }

    /// How many names one source may visit. Senders and the recipients of expired messages count too.
    static let namesMax: Int = 4096

    let bounds: Bounds
    /// No smaller name is listed.
    let first: ExactText
    private let prefix: ExactText
    private let count: Int
    /// In byte order.
    package private(set) var candidates: [Candidate] = []
    /// The result is complete up to this name, which need not be a recipient; nil if it is complete for the prefix.
    package private(set) var last: ExactText?
    private var merge = Merge()

    /// - Parameter count: the most candidates to find.
    package init(prefix: ExactText, after: ExactText, count: Int, within bounds: Bounds) {
        self.prefix = prefix
        // Real names have no control characters, so none is skipped. Internal names start with one.
        first = max(prefix, ExactText(after.text + "\u{1}"), " ")
        self.count = count
        self.bounds = bounds
    }

    /// Whether a message that the index lacks can change the result.
    package func wants(_ message: IndexedMessage) -> Bool {
        message.recipient >= first && reaches(message.recipient)
            && bounds.admits(Posting(id: Int64(message.id), expires: message.expiresMilliseconds))
    }

    /// Adds the greatest ID of each recipient among the wanted messages that the index lacks.
    package mutating func add(unindexed latest: [ExactText: UInt64]) {
        for (name, id) in latest.sorted(by: { $0.key < $1.key }) {
            guard visit(name, latest: { _ in id }) else { break }
        }
        endSource()
    }

    /// Merges the next name of a source, which must visit its names in order, from `first` on.
    ///
    /// - Parameter latest: gets the ID that is known for the name, or 0. Returns the source's ID, or 0 if it has none.
    /// - Returns: whether the source should continue.
    mutating func visit(_ name: ExactText, latest: (_ known: UInt64) throws -> UInt64) rethrows -> Bool {
        while merge.position < candidates.count, candidates[merge.position].name < name { merge.position += 1 }
        if merge.position < candidates.count, candidates[merge.position].name == name {
            let known = candidates[merge.position].id
            candidates[merge.position].id = max(known, min(try latest(known), bounds.through))
            merge.position += 1
        } else {
            guard reaches(name) else { return false }
            let id = min(try latest(0), bounds.through)
            if id > 0 { merge.added.append(Candidate(name: name, id: id)) }
        }
        merge.visited += 1
        if merge.position + merge.added.count < count, merge.visited < Self.namesMax { return true }
        last = name
        return false
    }

    mutating func endSource() {
        if !merge.added.isEmpty { candidates = Self.merged(candidates, merge.added) }
        merge = Merge()
        if candidates.count > count { last = min(last ?? candidates[count - 1].name, candidates[count - 1].name) }
        while let name = candidates.last?.name, !reaches(name) { candidates.removeLast() }
    }

    private func reaches(_ name: ExactText) -> Bool {
        if let last, name > last { return false }
        return name.hasPrefix(prefix)
    }

    private static func merged(_ known: [Candidate], _ added: [Candidate]) -> [Candidate] {
        guard !known.isEmpty else { return added }
        var merged: [Candidate] = []
        merged.reserveCapacity(known.count + added.count)
        var position = 0
        for candidate in added {
            while position < known.count, known[position].name < candidate.name {
                merged.append(known[position])
                position += 1
            }
            merged.append(candidate)
        }
        merged += known[position...]
        return merged
    }
}
