import Gateway
import Node
import Storage

/// Everything that a node is started with.
struct ServerConfiguration: Sendable {
    /// The path of the data directory.
    var directory: String
    var storage: StorageSettings
    var replica: NodeConfiguration
    var gateway: GatewayConfiguration
    /// How long the node finishes requests after it is told to stop.
    var drainGrace = Duration.seconds(10)
}
