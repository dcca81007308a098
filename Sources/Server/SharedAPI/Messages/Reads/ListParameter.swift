import TandemHTTPServer

/// A query parameter of `GET /messages`. `MessageSelection` parses its value, and repeats it in links.
struct ListParameter: Sendable {
    enum Support: Sendable {
        case accepted
        case refused(advice: String? = nil)
        case refusedIf(@Sendable (_ value: String) -> Bool)

        func refuses(_ value: String) -> Bool {
            switch self {
            case .accepted: false
            case .refused: true
            case .refusedIf(let isRefused): isRefused(value)
            }
        }
    }

    let name: String
    let stream: Support
    let gateway: Support
    /// Whether the link to the next page repeats the parameter.
    var isLinked = true

    static let all: [Self] = [
        Self(name: "recipient", stream: .accepted, gateway: .accepted),
        Self(name: "recipientPrefix", stream: .accepted, gateway: .refused()),
        Self(name: "attribute", stream: .accepted, gateway: .accepted),
        Self(name: "sender", stream: .accepted, gateway: .accepted),
        Self(name: "participant", stream: .accepted, gateway: .refused(advice: useOneRecipient)),
        Self(name: "consumer", stream: .accepted, gateway: .refused(), isLinked: false),
        Self(name: "via", stream: .accepted, gateway: .refused()),
        Self(name: "after", stream: .accepted, gateway: .accepted),
        Self(name: "since", stream: .accepted, gateway: .accepted),
        Self(name: "until", stream: .refused(), gateway: .accepted),
        Self(name: "before", stream: .refused(), gateway: .accepted),
        Self(name: "order", stream: .refusedIf { $0 == "desc" }, gateway: .accepted),
        Self(name: "limit", stream: .refused(), gateway: .accepted),
        Self(name: "consistency", stream: .accepted, gateway: .refusedIf { $0 == "linearizable" }),
        Self(name: "min_id", stream: .refused(), gateway: .refused()),
        Self(name: "skip_gaps", stream: .accepted, gateway: .accepted),
        Self(name: "wait", stream: .refusedIf { Duration($0) != .zero }, gateway: .accepted),
        Self(name: "follow", stream: .accepted, gateway: .accepted, isLinked: false),
        Self(name: "positions", stream: .accepted, gateway: .accepted, isLinked: false),
        Self(name: "lastEventId", stream: .accepted, gateway: .accepted, isLinked: false),
        Self(name: "content", stream: .accepted, gateway: .accepted),
        Self(name: "preview", stream: .refused(), gateway: .accepted),
        Self(name: Request.tokenParameter, stream: .accepted, gateway: .accepted, isLinked: false),
        Self(name: "pretty", stream: .accepted, gateway: .accepted, isLinked: false),
        Self(name: "contains", stream: .refused(), gateway: .refused(advice: useAttributes)),
    ]

    private static let useOneRecipient = "Use one recipient for each conversation."
    private static let useAttributes = "Send the messages with an attribute, and filter by attribute=NAME=VALUE."
}
