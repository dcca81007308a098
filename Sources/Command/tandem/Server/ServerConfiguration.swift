import TandemNodeRuntime
import TandemQueueAPI
import TandemSharedAPI
import TandemStorage

/// A node's startup configuration.
struct ServerConfiguration: Sendable {
    /// The path of the data directory.
    var directory: String
    var storage: StorageSettings
    var replica: NodeConfiguration
    var api: APIConfiguration
    var adapter: (any ConsumerAdapter)?
    /// How long in-flight requests may take to finish during shutdown.
    var drainGrace = Duration.seconds(10)
}
