import ArgumentParser
import TandemCommandSupport
import TandemRaft

/// A node's name on the command line.
package struct NodeName: Hashable, OptionValue {
    package static let valueName = "name"

    package var text: String

    /// The name of a node if none is given.
    package static let first = NodeName(unchecked: "a")

    private init(unchecked text: String) { self.text = text }

    /// - Throws: `ValidationError` with the naming rule.
    package init(parsing argument: String) throws {
        guard let id = NodeID(named: argument) else { throw ValidationError("A node name must have \(NodeID.rule).") }
        text = id.rawValue
    }
}
