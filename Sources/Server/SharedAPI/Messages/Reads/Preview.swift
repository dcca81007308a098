package import TandemBroker

// The `preview` parameter, which shortens the content of listed messages.

extension Query {
    /// The most bytes of each message's content that the client wants; nil for all.
    package var previewBytes: Int? {
        get throws(Problem) { try number("preview", in: 1...65_536).map { Int($0) } }
    }
}

extension [UInt8] {
    /// Appends a message. A preview's content is always a string, because part of a JSON value is not JSON.
    package mutating func append(json message: Message, previewBytes: Int?, embeddingJSON: Bool) {
        guard let previewBytes else { return append(json: message, embeddingJSON: embeddingJSON) }
        guard let start = message.content.start(shortenedTo: previewBytes) else { return append(json: message) }
        var draft = Draft(copying: message)
        draft.content = start
        draft.scheduled = message.scheduled
        draft.dead = message.dead
        append(json: Message(draft, id: message.id, hlc: message.hlc))
        addToLastObject(contentBytes: message.content.utf8.count)
    }

    package mutating func append(json draft: Draft, previewBytes: Int?, embeddingJSON: Bool) {
        guard let previewBytes else { return append(json: draft, embeddingJSON: embeddingJSON) }
        guard let start = draft.content.start(shortenedTo: previewBytes) else { return append(json: draft) }
        var shortened = draft
        shortened.content = start
        append(json: shortened)
        addToLastObject(contentBytes: draft.content.utf8.count)
    }

    private mutating func addToLastObject(contentBytes: Int) {
        removeLast()
        add("contentBytes", contentBytes)
        append(UInt8(ascii: "}"))
    }
}

extension String {
    /// The whole Unicode scalars among the first bytes; nil if the text is no longer than that.
    fileprivate func start(shortenedTo limit: Int) -> String? {
        guard utf8.count > limit else { return nil }
        var end = utf8.index(startIndex, offsetBy: limit)
        while UTF8.isContinuation(utf8[end]) { end = utf8.index(before: end) }
        return String(decoding: utf8[..<end], as: UTF8.self)
    }
}
