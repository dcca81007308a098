import TandemBroker
import TandemCoding
import TandemSecurity

/// The body and the attributes of an SQS message, and how they are stored.
///
/// A Tandem message has little space for attributes. If they don't fit, the long values follow the body in the content,
/// and the attribute `AWS.Appended` lists their names and sizes, as in `a:9000 b:300`.
struct MessageParts: Sendable {
    var body: String
    var attributes: [String: String] = [:]

    // These attributes store system attributes. Their prefix is reserved in SQS.
    static let reservedPrefix: String = "AWS."
    static let trace: String = reservedPrefix + "TraceHeader"
    static let deduplicationID: String = reservedPrefix + "DeduplicationId"
    private static let appended: String = reservedPrefix + "Appended"
    /// Ten values of this size always fit, with their names.
    private static let shortBytesMax: Int = 256

    init(body: String) { self.body = body }

    init(_ message: Message) {
        (body, attributes) = (message.content, message.attributes)
        guard let list = attributes[Self.appended], !list.hasTooManyMarks else { return }
        var rest: ArraySlice<UInt8> = Array(body.utf8)[...]
        for item in list.split(separator: " ").reversed() {
            let parts: [Substring] = item.split(separator: ":")
            // The native API can store any list.
            guard parts.count == 2, let size = Int(parts[1]), (0...rest.count).contains(size) else { break }
            attributes[String(parts[0])] = String(decoding: rest.suffix(size), as: UTF8.self)
            rest.removeLast(size)
        }
        body = String(decoding: rest, as: UTF8.self)
    }

    /// Nil in a standard queue. A message's id is derived from it, because a duplicate may have another body.
    func deduplicationID(in queue: Queue) -> String? {
        queue.isFIFO ? attributes[Self.deduplicationID] ?? Crypto.hex(body.sha256) : nil
    }

    func draft(to queue: ExactText) -> Draft {
        var draft = Draft(sender: Queue.sender, recipient: queue.text, content: body)
        guard !attributes.isEmpty else { return draft }
        draft.attributes = attributes
        guard draft.violation(contentBytesMax: .max) != nil else { return draft }
        let long = attributes.filter { $0.value.utf8.count > Self.shortBytesMax }.sorted { $0.key < $1.key }
        for (name, value) in long {
            draft.content += value
            draft.attributes[name] = nil
        }
        draft.attributes[Self.appended] = long.map { "\($0.key):\($0.value.utf8.count)" }.joined(separator: " ")
        return draft
    }
}
