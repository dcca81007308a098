import TandemBroker

// Converts a `TallyKey` to and from its text in the file `usage`. A recipient is saved as it is, and any other key as a
// tag and a name: `.recipient("mail")` is "mail", and `.queue("mail")` is "\u{2}mail".
extension TallyKey {
    /// The first byte of a saved key. No recipient begins with one of these control characters.
    private enum Tag: UInt8 {
        case pool = 0
        case resultPool = 1
        case queue = 2
        case regularWindow = 3
        case expendableWindow = 4

        func followed(by name: ExactText) -> String { String(Unicode.Scalar(rawValue)) + name.text }
    }

    var savedText: String {
        switch self {
        case .pool(let rule): Tag.pool.followed(by: rule)
        case .resultPool(let rule): Tag.resultPool.followed(by: rule)
        case .queue(let name): Tag.queue.followed(by: name)
        case .window(let key) where key.kind == .regular: Tag.regularWindow.followed(by: key.recipient)
        case .window(let key): Tag.expendableWindow.followed(by: key.recipient)
        case .recipient(let name): name.text
        }
    }

    init(savedText text: String) {
        guard let tag = text.utf8.first.flatMap(Tag.init(rawValue:)) else {
            self = .recipient(ExactText(text))
            return
        }
        let name = ExactText(String(text.unicodeScalars.dropFirst()))
        switch tag {
        case .pool: self = .pool(rule: name)
        case .resultPool: self = .resultPool(rule: name)
        case .queue: self = .queue(name)
        case .regularWindow: self = .window(WindowKey(kind: .regular, recipient: name))
        case .expendableWindow: self = .window(WindowKey(kind: .expendable, recipient: name))
        }
    }
}
