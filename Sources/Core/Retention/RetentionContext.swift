import TandemBroker
import TandemConsumers
import TandemFormat
import TandemRaft
import TandemStateMachine
import TandemStorage

/// What the components of retention share. Only the replica's thread uses it.
final class RetentionContext {
    let node: RaftNode
    let directory: DataDirectory
    let applied: AppliedState
    let tuning: RetentionTuning
    let host: any RetentionHost
    let disk: any RetentionDisk

    init(
        node: RaftNode,
        directory: DataDirectory,
        applied: AppliedState,
        tuning: RetentionTuning,
        host: any RetentionHost,
        disk: any RetentionDisk
    ) {
        self.node = node
        self.directory = directory
        self.applied = applied
        self.tuning = tuning
        self.host = host
        self.disk = disk
    }
}

/// A part of retention that runs in the replica's turns. It refers only to components that were created before it.
protocol RetentionComponent: AnyObject {
    var context: RetentionContext { get }
}

extension RetentionComponent {
    var node: RaftNode { context.node }
    var log: SegmentedLog { context.directory.log }
    var host: any RetentionHost { context.host }
    var disk: any RetentionDisk { context.disk }
    var now: Instant { context.host.now }
    var appliedIndex: UInt64 { context.applied.state.broker.appliedIndex }
    var tuning: RetentionTuning { context.tuning }
    /// Prefer `broker` or `consumers` on the path of a write, because each copies only its part.
    var state: ReplicatedState { context.applied.state }
    var broker: Broker { context.applied.state.broker }
    var consumers: ConsumerState { context.applied.state.consumers }

    /// Whether the cluster's format has carries. Until it is raised that far, nothing is counted or removed.
    var isEnabled: Bool { tuning.isEnabled && node.membership.format >= .fourth }
}
