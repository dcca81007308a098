package import TandemBroker

/// Collects one page of messages.
package struct PageBuilder: Sendable {
    package let query: MessageQuery
    package let now: Timestamp
    private let payloadFilter: PayloadFilter?
    /// See `QueryResult.scannedBytes`.
    package private(set) var scannedBytes = 0
    /// The number of payloads that `scannedBytes` includes.
    package private(set) var scannedCount = 0
    package var isDeleted: @Sendable (UInt64) -> Bool = { _ in false }
    private var messages: [Message] = []
    private var encoded: [EncodedMessage] = []
    private var hasDeadLetters = false
    /// The ids of the messages so far.
    package private(set) var ids: [UInt64] = []
    /// The ids that are not checked yet; nil once all are.
    package private(set) var remaining: ClosedRange<UInt64>?
    /// Whether nothing more fits.
    package private(set) var isFull = false
    /// Whether a matching message did not fit, so that the page is complete.
    package private(set) var isDone = false
    private var bytes = 0
    /// The id of the last matching message that a retention limit may have removed; 0 if there is none.
    package var lastRemoved: UInt64 = 0
    /// Whether messages before `lastRemoved` may still be stored.
    package var hasSurvivors: Bool = false
    /// The last id of the range that has none of the query's messages, if known. See `gapExceedsRange`.
    package var lastVacant: UInt64?
    /// Applies the limits of retention rules; nil if none concerns the query.
    package var limits: (@Sendable (Message) -> Visibility)?
    /// The last hidden message so far that is reported as a gap.
    package var lastHidden: UInt64 = 0

    package init(query: MessageQuery, now: Timestamp = Timestamp(millisecondsSinceEpoch: 0)) {
        self.query = query
        self.now = now
        payloadFilter = PayloadFilter(query)
        remaining = query.after < query.through ? query.after + 1...query.through : nil
    }

    private var initialCapacity: Int { min(query.limit, 32) }

    /// Whether the message matches the query, and its reader may see it.
    package func wants(_ message: Message) -> Bool {
        precondition(query.contains == nil, "only offer searches the content")
        return matches(message) && visibility(of: message).isVisible
    }

    private func matches(_ message: Message) -> Bool {
        query.filter.matches(message) && (query.lane == nil || query.lane == message.lane)
    }

    private func visibility(of message: Message) -> Visibility {
        let time = query.withExpired ? nil : now
        return Visibility(isDeleted: isDeleted(message.id), expires: message.expires, now: time) { limits?(message) }
    }

    /// Whether `screen` can reject a payload.
    package var screensPayloads: Bool { payloadFilter != nil }

    /// Whether `offer` may accept a payload, so that a scan need not copy the others. Counts the payload as scanned,
    /// unless it is outside the prefix of a search.
    package mutating func screen(_ payload: [UInt8]) throws -> Bool {
        guard let payloadFilter else { return true }
        guard try payloadFilter.isInScope(payload) else { return false }
        scannedBytes += payload.count
        scannedCount += 1
        return try payloadFilter.admits(payload)
    }

    /// Adds a matching message. If the page is already full, marks it as done instead.
    package mutating func take(_ message: Message) {
        guard makeRoom(for: message.id, contentBytes: message.contentBytes) else { return }
        if message.dead != nil { hasDeadLetters = true }
        messages.append(message)
    }

    /// Like `take`, if the payload is a matching message.
    ///
    /// - Returns: whether it matches.
    package mutating func offer(_ payload: [UInt8], id: UInt64) throws -> Bool {
        if let payloadFilter, try !payloadFilter.admits(payload) { return false }
        let needsOnlyNames =
            query.allowsEncoded && query.lane == nil && query.filter.since == nil && query.filter.needsOnlyNames
        let contentBytes: Int
        let visibility: Visibility
        var message: Message?
        if needsOnlyNames, let plain = try EncodedMessage.parties(ofPlain: payload) {
            guard query.filter.includes(sender: plain.sender, recipient: plain.recipient) else { return false }
            // A plain message never expires, and is decoded only if a limit needs it.
            let withinLimits = try limits.flatMap { try Message(payload, id: id).map($0) }
            visibility = Visibility(isDeleted: isDeleted(id), expires: nil, now: nil) { withinLimits }
            contentBytes = plain.contentBytes
        } else {
            message = try Message(payload, id: id)
            guard let message, matches(message) else { return false }
            visibility = self.visibility(of: message)
            contentBytes = message.contentBytes
        }
        guard case .visible = visibility else {
            if visibility.isGap { lastHidden = max(lastHidden, id) }
            return false
        }
        guard makeRoom(for: id, contentBytes: contentBytes) else { return true }
        if message?.dead != nil { hasDeadLetters = true }
        if let message, !needsOnlyNames {
            messages.append(message)
        } else {
            if encoded.isEmpty { encoded.reserveCapacity(initialCapacity) }
            encoded.append(EncodedMessage(id: id, payload: payload))
        }
        return true
    }

    /// Counts a matching message, and returns whether it fits.
    private mutating func makeRoom(for id: UInt64, contentBytes: Int) -> Bool {
        precondition(!isDone && remaining?.contains(id) == true, "message \(id) is out of order")
        guard !isFull else {
            isDone = true
            return false
        }
        if ids.isEmpty { ids.reserveCapacity(initialCapacity) }
        ids.append(id)
        bytes += contentBytes
        skip(to: id)
        isFull = ids.count >= query.limit || bytes >= query.bytesMax
        return true
    }

    /// Records that no further message up to `id`, in the page's order, matches.
    package mutating func skip(to id: UInt64) {
        guard let range = remaining else { return }
        switch query.order {
        case .ascending:
            remaining = id < range.upperBound ? max(range.lowerBound, id + 1)...range.upperBound : nil
        case .descending:
            remaining = id > range.lowerBound ? range.lowerBound...min(range.upperBound, id - 1) : nil
        }
    }

    /// Like `skip(to:)`, but leaves `id` itself unchecked.
    package mutating func skip(before id: UInt64) { skip(to: query.order == .ascending ? id - 1 : id + 1) }

    /// Whether a gap must be reported within the range, although it ends later. It then needs an id that is vacant.
    package var gapExceedsRange: Bool {
        query.endsBeforeGap && query.endsEarly && hasSurvivors && query.through < lastRemoved
    }

    /// The greatest id up to `last` that an ascending page does not have.
    private func lastOmitted(through last: UInt64) -> UInt64 {
        var omitted = last
        for id in ids.reversed() where id == omitted { omitted -= 1 }
        return omitted
    }

    package var page: QueryResult {
        let scannedThrough =
            switch query.order {
            case .ascending: remaining.map { $0.lowerBound - 1 } ?? max(query.after, query.through)
            case .descending: remaining.map { $0.upperBound + 1 } ?? query.after + 1
            }
        var result = QueryResult(messages: messages, more: remaining != nil, scannedThrough: scannedThrough)
        result.encoded = encoded
        result.mayHaveDeadLetters = hasDeadLetters
        result.scannedBytes = scannedBytes
        result.isCutShort = result.more && !isFull
        let lastRemoved = max(lastRemoved, lastHidden)
        guard query.after < min(lastRemoved, query.through) else { return result }
        result.lastLost = lastRemoved
        guard query.order == .ascending else {
            if remaining == nil { result.forgottenThrough = min(lastRemoved, (ids.last ?? .max) - 1) }
            return result
        }
        // Report the gap only after all retained messages within it are read, or the client would skip them.
        var gapEnd = hasSurvivors ? min(lastRemoved, query.through) : lastRemoved
        if gapExceedsRange {
            // All further ids of the range may be surviving messages, which would leave no id for the gap.
            gapEnd = lastVacant ?? lastOmitted(through: scannedThrough)
            guard gapEnd > query.after else { return result }
        }
        guard remaining == nil || scannedThrough >= gapEnd else {
            result.precedesGap = true
            return result
        }
        guard let survivor = ids.last(where: { $0 <= gapEnd }) else {
            result.forgottenThrough = gapEnd
            return result
        }
        guard query.endsBeforeGap, survivor < gapEnd else { return result }
        result.messages.removeAll { $0.id > gapEnd }
        result.encoded.removeAll { $0.id > gapEnd }
        result.more = true
        result.scannedThrough = survivor
        return result
    }
}
