import TandemAPI
import TandemRaft
import TandemReplica
import TandemSharedAPI

// The body of `POST /members`, and its errors.
extension MemberUpdate {
    init(_ fields: JSONFields) throws(Problem) {
        self.init(try Self.id(fields), try Self.incarnation(fields))
        if let word = try fields.string("kind") {
            guard let kind = Membership.Member.Kind(name: word) else {
                throw .invalidField("kind", "must be voter, learner or witness, not \"\(word)\"")
            }
            self.kind = kind
        }
        if var url = try fields.string("url") {
            if let parsed = try? BaseURL(parsing: url), parsed.isHTTPS { url = parsed.memberURL }
            guard BaseURL.isValidMemberURL(url) else {
                throw .invalidField("url", "must be http://HOST:PORT or https://HOST:PORT, without a path")
            }
            self.url = url
        }
    }

    static func id(_ fields: JSONFields) throws(Problem) -> NodeID {
        guard let id = NodeID(named: try fields.requiredString("id")) else {
            throw .invalidField("id", "must have \(NodeID.rule)")
        }
        return id
    }

    static func incarnation(_ fields: JSONFields) throws(Problem) -> Incarnation? {
        guard let text = try fields.string("incarnation") else { return nil }
        guard let incarnation = Incarnation(hexadecimal: text) else {
            throw .invalidField("incarnation", "must have \(incarnationRule)")
        }
        return incarnation
    }

    static let incarnationRule = "16 hexadecimal digits"

    /// - Parameter named: given the name of an invalid field or parameter, returns the problem members for it.
    func problem(_ rejection: Rejection, _ named: (String) -> Problem.Members) -> Problem {
        switch rejection {
        case .unknownMember:
            let remedy = isRemoval ? "See /members." : "To add it, include url and incarnation."
            return Problem(.noSuchMember, "Member \(id) not found. \(remedy)", named("id"))
        case .otherIncarnation:
            let detail =
                isRemoval
                ? "Member \(id) has a different incarnation. See /members."
                : "Another node is already a member named \(id). If that node is permanently lost, remove it or "
                    + "start this node with --rejoin."
            return Problem(.memberExists, detail, named("incarnation"))
        case .missingField(let field): return .invalidField(field, "is required to add member \(id)")
        case .witnessConversion(let old, let new):
            let detail = "\(id) is a \(old.name). Remove it, then add it again as a \(new.name)."
            return Problem(.membershipRefused, detail, named("kind"))
        }
    }
}

extension Incarnation {
    init?(hexadecimal text: String) {
        guard text.utf8.count == 16, let number = UInt64(text, radix: 16) else { return nil }
        self.init(number)
    }
}
