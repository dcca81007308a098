package import HTTPTypes
package import TandemAPI

// Only the primary knows the state of every member. While its verdict is not `ok`, it adds that verdict to its
// replication requests, so that `/status` agrees on all nodes.
extension HealthVerdict {
    package static let fieldName: HTTPField.Name = {
        guard let name = HTTPField.Name("Cluster-Health") else { preconditionFailure("invalid field name") }
        return name
    }()

    var fieldValue: String { "\(health.rawValue) \(summary)" }

    package init?(fieldValue: String) {
        let parts = fieldValue.split(separator: " ", maxSplits: 1).map(String.init)
        guard parts.count == 2 else { return nil }
        self.init(Level(rawValue: parts[0]) ?? .warning, parts[1])
    }
}
