import Node
import Raft

/// The body of `POST /members`: the desired state of a member. Omitted fields stay unchanged.
struct MemberUpdate: Equatable, Sendable {
    var id: NodeID
    var kind: Membership.Member.Kind?
    var url: String?
    /// Tells the node from others that had its name.
    var incarnation: Incarnation?

    static let names = ["id", "kind", "url", "incarnation"]
    static let example = #"{"id":"d","kind":"voter"}"#

    init(json body: [UInt8]) throws(Problem) {
        let fields = try StringFields(json: body, names: Self.names, example: Self.example)
        id = try Self.id(fields)
        incarnation = try Self.incarnation(fields)
        if let word = fields["kind"] {
            guard let kind = Membership.Member.Kind(name: word) else {
                throw .invalidField("kind", "must be voter, learner or witness, not \"\(word)\"")
            }
            self.kind = kind
        }
        if var url = fields["url"] {
            if let parsed = try? BaseURL(parsing: url), parsed.isHTTPS { url = parsed.memberURL }
            guard BaseURL.isValidMemberURL(url) else {
                throw .invalidField("url", "must be http://HOST:PORT or https://HOST:PORT, without a path")
            }
            self.url = url
        }
    }

    static func id(_ fields: StringFields) throws(Problem) -> NodeID {
        guard let id = NodeID(named: try fields.required("id")) else {
            throw .invalidField("id", "must have \(NodeID.rule)")
        }
        return id
    }

    static func incarnation(_ fields: StringFields) throws(Problem) -> Incarnation? {
        guard let text = fields["incarnation"] else { return nil }
        guard let incarnation = Incarnation(hexadecimal: text) else {
            throw .invalidField("incarnation", "must have \(incarnationRule)")
        }
        return incarnation
    }

    static let incarnationRule = "16 hexadecimal digits"
}

extension Incarnation {
    init?(hexadecimal text: String) {
        guard text.utf8.count == 16, let number = UInt64(text, radix: 16) else { return nil }
        self.init(number)
    }
}

/// The next step towards a wish. Memberships change one step at a time.
enum MembershipStep: Equatable {
    /// The member is as wished.
    case done(Membership.Member)
    /// `isLast`: after this change, the member is as wished.
    case change(MembershipChange, becoming: Membership.Member, isLast: Bool)

    init(towards update: MemberUpdate, from members: [Membership.Member]) throws(Problem) {
        guard let member = members.first(where: { $0.id == update.id }) else {
            self = try Self.add(update)
            return
        }
        if let incarnation = update.incarnation, incarnation != member.incarnation {
            throw Problem(
                .memberExists,
                "Another node is already a member named \(update.id). If that node is permanently lost, remove it or "
                    + "start this node with --rejoin.",
                .init(field: "incarnation")
            )
        }
        let kind = update.kind ?? member.kind
        var next = member
        if let url = update.url, url != member.url {
            next.url = url
            self = .change(.move(update.id, url: url), becoming: next, isLast: kind == member.kind)
        } else {
            next.kind = kind
            switch (member.kind, kind) {
            case (.learner, .voter): self = .change(.makeVoter(update.id), becoming: next, isLast: true)
            case (.voter, .learner): self = .change(.makeLearner(update.id), becoming: next, isLast: true)
            case (.voter, .voter), (.learner, .learner), (.witness, .witness): self = .done(member)
            case (.witness, _), (_, .witness):
                throw Problem(
                    .membershipRefused,
                    "\(update.id) is a \(member.kind.name). Remove it, then add it again as a \(kind.name).",
                    .init(field: "kind")
                )
            }
        }
    }

    private static func add(_ update: MemberUpdate) throws(Problem) -> MembershipStep {
        guard update.url != nil || update.incarnation != nil else {
            throw Problem(
                .noSuchMember,
                "Member \(update.id) not found. To add it, include url and incarnation.",
                .init(field: "id")
            )
        }
        guard let url = update.url else { throw .invalidField("url", "is required to add member \(update.id)") }
        guard let incarnation = update.incarnation else {
            throw .invalidField("incarnation", "is required to add member \(update.id)")
        }
        // A voter begins as a learner, so that it holds up nothing while it catches up.
        let kind: Membership.Member.Kind = update.kind == .witness ? .witness : .learner
        let member = Membership.Member(id: update.id, kind: kind, incarnation: incarnation, url: url)
        return .change(.add(member), becoming: member, isLast: update.kind.map { $0 == kind } ?? false)
    }
}
