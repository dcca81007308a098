import TandemBroker
import TandemConsumers
import TandemHTTPServer
import TandemMessageQueries
import TandemSecurity
import TandemSharedAPI

/// What clients set, show, list and remove by name: a hook, a recurring message or a retention rule.
///
/// A resource that the caller may not access is reported like a missing one, so that no error reveals it.
protocol NamedResource: Sendable {
    /// What errors call it.
    static var kind: String { get }
    static var missing: Problem { get }
    var name: ExactText { get }
    /// How much of a page's size limit it uses.
    var listedBytes: Int { get }
    func isVisible(to caller: Caller) -> Bool
    func isRemovable(by caller: Caller) -> Bool
}

extension NamedResource {
    var listedBytes: Int { 0 }

    func isRemovable(by caller: Caller) -> Bool { isVisible(to: caller) }

    static func visible(_ stored: Self?, to caller: Caller) throws(Problem) -> Self {
        guard let stored, stored.isVisible(to: caller) else { throw missing }
        return stored
    }

    static func requireRemoval(of stored: Self?, by caller: Caller) throws(Problem) {
        guard stored?.isRemovable(by: caller) == true else { throw missing }
    }
}

/// A request for one page of named resources.
struct ResourceListing: Sendable {
    /// A page ends once its resources have this size. Escaping can make the JSON six times as large.
    private static let bytesMax = MessageQuery.usualBytesMax / 8

    private let call: RoutedRequest
    private let prefix: ExactText
    let after: ExactText
    private let limit: Int

    init(_ call: RoutedRequest, _ messages: MessageHandler) throws(Problem) {
        self.call = call
        prefix = ExactText(try call.query.one("prefix") ?? "")
        after = ExactText(try call.query.one("after") ?? "")
        limit = try messages.pageLimit(call)
    }

    /// - Parameter resources: those whose names follow `after`, in the byte order of their names.
    func page<Resource: NamedResource>(
        of resources: some Sequence<Resource>,
        write: (inout [UInt8], [Resource]) -> Void
    ) -> Response {
        var page: [Resource] = []
        var bytes = 0
        var more = false
        for resource in resources where resource.name.hasPrefix(prefix) && resource.isVisible(to: call.caller) {
            more = page.count == limit || bytes >= Self.bytesMax
            if more { break }
            page.append(resource)
            bytes += resource.listedBytes
        }
        return call.page(after: (page.last?.name ?? after).text, more: more) { write(&$0, page) }
    }
}

extension IdempotencyKey {
    /// A key that is valid only for the resource with this name.
    init?(_ id: String, for name: ExactText, scope: String) {
        // A digest, because names and ids can be longer than a key. A name has no line break.
        self.init(Crypto.hex(Crypto.sha256(Array("\(name.text)\n\(id)".utf8)).prefix(16)), scope: scope)
    }
}

extension [UInt8] {
    mutating func add(_ creator: Creator) {
        add("creator", ["issuer": creator.issuer, "subject": creator.subject.text])
    }
}
