/// Which process responds at this node's listed address, after this node started with a different one.
package enum AddressProbeResult: Sendable {
    /// This very process: both addresses lead to it.
    case thisNode
    /// Another process, on the same data directory or a copy of it.
    case anotherProcess
    /// Nobody, or another node.
    case nobody

    /// Why this node must not take part: the original or a copy of its data directory is in use.
    package static func runsElsewhere(_ node: String, at url: String) -> String {
        "node \(node) already runs at \(url), on the same data or the original of this copy. Never run both: stop that "
            + "one first, and this one takes its place. To make another node, start it with an empty directory, an "
            + "--id of its own and --join \(url)."
    }
}
